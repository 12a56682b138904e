package source

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"regexp"
	"strconv"
	"strings"
	"time"

	"quoll/internal/data/datadir"
	"quoll/zab"
)

var (
	// unixTime matches date +@%s and journalctl -o short-unix. Without the @ or a fraction, a number
	// could be a zxid.
	unixTime = regexp.MustCompile(`^(?:@(\d{1,11})(\.\d{1,9})?|(\d{10})(\.\d{1,9}))$`)
	// clock matches the time of day, and the zone that may follow it.
	clock = regexp.MustCompile(`(?i)(?:^|[T ])(\d{1,2}:\d\d)(:\d\d(?:[.,]\d+)?)?(?: ?([AP]M)\b)?(?: ?([A-Z]{1,5})\b)?(?: ?([+-]\d\d(?::?\d\d)?)(?: [A-Z]{3,5}\b)?)?(?: |$)`)
	// dateLayouts are the forms of a date without its weekday, commas and time of day.
	dateLayouts = []string{"2006-01-02", "2006/01/02", "Jan 2 2006", "2 Jan 2006"}
)

// ParseMoment parses a zxid such as 0x10000000a, or a time as date, journalctl or a log file prints
// it. A time without a zone is in the zone that tz, the value of TZ, names, or else in that of now.
// One without a year is the latest before now. Times that are ambiguous or in the future are errors.
func ParseMoment(text string, now time.Time, tz string) (m datadir.Moment, err error) {
	text = strings.Join(strings.Fields(text), " ")
	if digits, ok := strings.CutPrefix(strings.ToLower(text), "0x"); ok {
		z, perr := strconv.ParseUint(digits, 16, 64)
		if perr != nil || z == 0 {
			return m, fmt.Errorf("%q: expected the zxid of a txn, a hexadecimal number such as 0x10000000a", text)
		}
		return datadir.Moment{Zxid: zab.Zxid(z)}, nil
	}
	t, err := parseTime(text, now, tz)
	switch {
	case err != nil:
	case t.After(now):
		err = fmt.Errorf("this is %s, which is in the future; check the time zone", t.UTC().Format(time.RFC3339))
	case t.Unix() <= 0:
		err = errors.New("this is before 1970")
	default:
		return datadir.Moment{Time: t}, nil
	}
	return m, fmt.Errorf("%q: %w", text, err)
}

var errTimeForm = errors.New("expected a hexadecimal number such as 0x10000000a for a zxid, " +
	"or a date and time such as '2026-01-31 12:00:00 UTC' or, in seconds since 1970, @1769860800")

func parseTime(text string, now time.Time, tz string) (time.Time, error) {
	if m := unixTime.FindStringSubmatch(text); m != nil {
		seconds, _ := strconv.ParseInt(m[1]+m[3], 10, 64) // the pattern admits digits only
		fraction, _ := time.ParseDuration("0" + m[2] + m[4] + "s")
		return time.Unix(seconds, int64(fraction)), nil
	}
	m := clock.FindStringSubmatch(text)
	if m == nil {
		return time.Time{}, errTimeForm
	}
	clockLayout, half := " 15:04:05", strings.ToUpper(m[3])
	if half != "" {
		clockLayout = " 3:04:05PM"
	}
	date := strings.Fields(strings.ReplaceAll(strings.Replace(text, m[0], " ", 1), ",", " "))
	var weekday string
	if len(date) > 0 {
		if _, err := time.Parse("Mon", date[0]); err == nil {
			weekday, date = date[0], date[1:]
		}
	}
	years := []string{""}
	if len(date) == 2 { // as journalctl prints it by default
		years = []string{" " + strconv.Itoa(now.Year()), " " + strconv.Itoa(now.Year()-1)}
	}
	for i, year := range years {
		for _, layout := range dateLayouts {
			wall, err := time.Parse(layout+clockLayout, strings.Join(date, " ")+year+" "+m[1]+cmp.Or(m[2], ":00")+half)
			// Up to a day ahead is a wrong zone rather than last year.
			if err != nil || (i < len(years)-1 && wall.After(now.Add(48*time.Hour))) {
				continue
			}
			if weekday != "" && !strings.EqualFold(weekday, wall.Format("Mon")) {
				return time.Time{}, fmt.Errorf("%s is a %v", wall.Format(time.DateOnly), wall.Weekday())
			}
			return inZone(wall, strings.ToUpper(m[4]), m[5], tz, now.Location())
		}
	}
	return time.Time{}, errTimeForm
}

// inZone returns the instant at which clocks in a zone show wall. The zone is given by its offset,
// or by its abbreviation if that is UTC or a local one: others, such as CST, have several meanings.
func inZone(wall time.Time, name, offset, tz string, system *time.Location) (time.Time, error) {
	if offset != "" {
		zone, err := time.Parse("-0700", (strings.ReplaceAll(offset, ":", "") + "00")[:5])
		if _, seconds := zone.Zone(); err == nil {
			return wall.Add(-time.Duration(seconds) * time.Second), nil
		}
		return wall, errTimeForm
	}
	if name == "Z" || name == "UTC" || name == "GMT" {
		return wall, nil
	}
	local, err := localZone(tz, system)
	if err != nil {
		return wall, err
	}
	var found []time.Time
	for _, near := range []time.Time{wall.Add(-24 * time.Hour), wall.Add(24 * time.Hour)} {
		_, seconds := near.In(local).Zone()
		t := wall.Add(-time.Duration(seconds) * time.Second)
		if is, has := t.In(local).Zone(); has == seconds && (name == "" || strings.EqualFold(name, is)) && (found == nil || !t.Equal(found[0])) {
			found = append(found, t)
		}
	}
	switch {
	case len(found) == 1:
		return found[0], nil
	case name != "":
		return wall, fmt.Errorf("%s is neither UTC nor the local zone at that time: write the offset instead, such as +01:00", name)
	}
	return wall, errors.New("the clocks were changed then, so this local time is ambiguous: add the offset, such as +01:00")
}

// localZone loads the zone that tz names. The Go runtime would silently use UTC if it cannot.
func localZone(tz string, system *time.Location) (zone *time.Location, err error) {
	switch name := strings.TrimPrefix(tz, ":"); {
	case name == "":
		return system, nil
	case name == "UTC0": // the POSIX spelling
		return time.UTC, nil
	case name == "Local": // LoadLocation would return the runtime's guess
		err = errors.New("unknown time zone")
	case strings.HasPrefix(name, "/"):
		var data []byte
		data, err = os.ReadFile(name)
		if err == nil {
			zone, err = time.LoadLocationFromTZData(name, data)
		}
	default:
		zone, err = time.LoadLocation(name)
	}
	if err != nil {
		return nil, fmt.Errorf("the local zone, TZ=%q, cannot be loaded (%w): add the offset to the time, such as +01:00, "+
			"or set TZ to an installed zone, such as Europe/Berlin", tz, err)
	}
	return zone, nil
}
