package source

import (
	"testing"
	"time"
	_ "time/tzdata"

	"github.com/stretchr/testify/require"

	"quoll/internal/data/datadir"
)

func berlin(t testing.TB) time.Time {
	zone, err := time.LoadLocation("Europe/Berlin")
	require.NoError(t, err)
	return time.Date(2026, 2, 10, 9, 0, 0, 0, zone)
}

func TestParseMoment(t *testing.T) {
	now := berlin(t)
	for want, forms := range map[string][]string{
		"2026-02-03T12:04:05Z": {
			"2026-02-03T12:04:05Z", "2026-02-03 12:04:05Z", "2026-02-03 12:04:05 UTC", "2026-02-03T12:04:05+0000", "2026-02-03 12:04:05+00:00",
			"2026-02-03 13:04:05", "2026-02-03T13:04:05", "2026/02/03 13:04:05", "2026-02-03 17:34:05 +0530", "2026-02-03 13:04:05 +0100 CET",
			"Tue Feb  3 13:04:05 CET 2026", "Tue Feb  3 01:04:05 PM CET 2026", "Tue 03 Feb 2026 01:04:05 PM CET", "Tue  3 Feb 12:04:05 GMT 2026",
			"Tue Feb  3 09:04:05 -03 2026", "Tue, 03 Feb 2026 07:04:05 -0500", "Feb 03 13:04:05", "Tue 2026-02-03 13:04:05 CET", "@1770120245",
			" 2026-02-03t12:04:05z\n",
		},
		"2026-02-03T12:04:05.25Z": {"Feb 03 13:04:05.250000", "2026-02-03 13:04:05,250", "2026-02-03T13:04:05,250000000+01:00", "1770120245.250000"},
		"2026-02-03T12:04:00Z":    {"2026-02-03 13:04", "2026-02-03T13:04+01:00"},
		"2025-12-31T22:00:00Z":    {"Dec 31 23:00:00"},
		"2025-10-26T00:30:00Z":    {"2025-10-26 02:30:00 CEST"},
		"2025-10-26T01:30:00Z":    {"2025-10-26 02:30:00 CET"},
	} {
		for _, form := range forms {
			m, err := ParseMoment(form, now, "")
			require.NoError(t, err)
			require.Equal(t, want, m.Time.UTC().Format(time.RFC3339Nano), form)
		}
	}
	m, err := ParseMoment("0X1000000000A", now, "")
	require.NoError(t, err)
	require.Equal(t, datadir.Moment{Zxid: 0x1000000000a}, m)
	for form, want := range map[string]string{
		"Tue Feb  3 06:04:05 CST 2026": "write the offset",
		"2025-10-26 02:30:00":          "ambiguous",
		"2025-03-30 02:30:00":          "ambiguous",
		"Mon Feb  3 13:04:05 CET 2026": "is a Tuesday",
		"2026-02-10 09:30":             "in the future",
		"Feb 10 09:30:00":              "in the future",
		"01/02/2026 12:00":             "expected",
		"2026-02-30 12:00":             "expected",
		"2026-02-03":                   "expected",
		"12:00":                        "expected",
		"1099511627786":                "expected",
		"0x0":                          "expected",
		"0001-01-01T00:00:00Z":         "before 1970",
	} {
		_, err = ParseMoment(form, now, "")
		require.ErrorContains(t, err, want, form)
	}
}

// TZ decides what a time without a zone means. If it cannot be loaded, only such times are refused.
func TestParseMomentWithTZ(t *testing.T) {
	now := berlin(t)
	for tz, want := range map[string]string{
		"": "11:00", "Asia/Tokyo": "03:00", ":America/New_York": "17:00", "UTC": "12:00", "UTC0": "12:00",
	} {
		m, err := ParseMoment("2026-01-31 12:00", now, tz)
		require.NoError(t, err, tz)
		require.Equal(t, want, m.Time.UTC().Format("15:04"), tz)
	}
	for _, tz := range []string{"Europe/Nowhere", "CET-1CEST,M3.5.0,M10.5.0/3", "/no/such/file", "/dev/null", "Local"} {
		for _, text := range []string{"2026-01-31 12:00", "2026-01-31 12:00 CET"} {
			_, err := ParseMoment(text, now, tz)
			require.ErrorContains(t, err, "cannot be loaded", tz)
		}
		for _, text := range []string{"2026-01-31 12:00 UTC", "2026-01-31 12:00 +01:00", "@1769860800", "0x1"} {
			_, err := ParseMoment(text, now, tz)
			require.NoError(t, err, tz)
		}
	}
}

// No text is taken for the end of the history or for the future.
func FuzzParseMoment(f *testing.F) {
	now := berlin(f)
	for _, seed := range []string{"0x1", "@1.5", "Tue Feb  3 01:04:05 PM CET 2026", "Feb 03 13:04:05.25", "2026-02-03T12:04+01"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if m, err := ParseMoment(text, now, ""); err == nil {
			require.NotEqual(t, m.Zxid == 0, m.Time.IsZero())
			require.False(t, m.Time.After(now))
		}
	})
}
