package config

import (
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"quoll/internal/memory"
	"quoll/internal/properties"
	"quoll/transport/admin"
	"quoll/transport/backup"
	"quoll/zab/membership"
)

// limits says how a key interprets zero and negative numbers.
type limits uint8

const (
	positive       limits = iota // both are invalid
	notNegative                  // negative numbers are invalid
	zeroIsNone                   // both mean no limit, which is -1 in a Config
	unsetBelowZero               // a negative number means unset
)

// parse reads a decimal or, as in Java, hexadecimal number and converts it for a Config field.
func (l limits) parse(value string, maximum int64) (int64, error) {
	n, err := strconv.ParseInt(value, 10, 64)
	if hex, ok := strings.CutPrefix(strings.ToLower(value), "0x"); ok {
		n, err = strconv.ParseInt(hex, 16, 64)
	}
	switch {
	case errors.Is(err, strconv.ErrRange) || n > maximum:
		return 0, fmt.Errorf("%q is too large: the maximum is %d", value, maximum)
	case err != nil && strings.ContainsAny(value, "#!"):
		return 0, fmt.Errorf("%q is not a number (comments must be on their own line)", value)
	case err != nil:
		return 0, fmt.Errorf("%q is not a number", value)
	}
	switch l {
	case positive:
		if n < 1 {
			return 0, fmt.Errorf("%d is too small: the minimum is 1", n)
		}
	case notNegative:
		if n < 0 {
			return 0, fmt.Errorf("%d is negative", n)
		}
	case zeroIsNone:
		if n <= 0 {
			return -1, nil
		}
	case unsetBelowZero:
		return max(n, 0), nil
	}
	return n, nil
}

func keyText(field func(*Config) *string) func(*zooCfg, string) error {
	return func(z *zooCfg, value string) error {
		if value == "" {
			return errors.New("is empty")
		}
		*field(&z.cfg) = value
		return nil
	}
}

func keyCount(field func(*Config) *int, l limits) func(*zooCfg, string) error {
	return func(z *zooCfg, value string) error {
		n, err := l.parse(value, math.MaxInt32)
		*field(&z.cfg) = int(n)
		return err
	}
}

func keyKilobytes(field func(*Config) *int64, l limits) func(*zooCfg, string) error {
	return func(z *zooCfg, value string) error {
		n, err := l.parse(value, math.MaxInt64>>10)
		if n > 0 {
			n <<= 10
		}
		*field(&z.cfg) = n
		return err
	}
}

func keyMillis(field func(*Config) *time.Duration, l limits) func(*zooCfg, string) error {
	return func(z *zooCfg, value string) error {
		n, err := l.parse(value, math.MaxInt32)
		*field(&z.cfg) = time.Duration(n) * time.Millisecond
		return err
	}
}

// keyFlag parses true or false, and sets the field if the value equals meant.
func keyFlag(field func(*Config) *bool, meant bool) func(*zooCfg, string) error {
	return func(z *zooCfg, value string) error {
		b, err := properties.Bool(value)
		*field(&z.cfg) = b == meant
		return err
	}
}

// keyChoice parses yes or no. As in ZooKeeper, the unsafe choice takes effect only if it is spelled
// exactly, in lower case.
func keyChoice(field func(*Config) *bool, unsafe, safe string) func(*zooCfg, string) error {
	return func(z *zooCfg, value string) error {
		*field(&z.cfg) = value == unsafe
		if value != unsafe && !strings.EqualFold(value, safe) {
			return fmt.Errorf("%q is neither yes nor no", value)
		}
		return nil
	}
}

// setMinSessionTimeout treats 0 as no lower bound and a negative value as the default.
func setMinSessionTimeout(z *zooCfg, value string) error {
	n, err := unsetBelowZero.parse(value, math.MaxInt32)
	z.cfg.MinSessionTimeout = time.Duration(n) * time.Millisecond
	if n == 0 && !strings.HasPrefix(value, "-") {
		z.cfg.MinSessionTimeout = -1
	}
	return err
}

// setMaxSessionTimeout treats a negative value as the default. So is 0, which would expire every
// session immediately.
func setMaxSessionTimeout(z *zooCfg, value string) error {
	n, err := unsetBelowZero.parse(value, math.MaxInt32)
	if n == 0 && err == nil && !strings.HasPrefix(value, "-") {
		z.warn(z.at("maxSessionTimeout"), "0 would expire every session immediately; %s", theDefault)
	}
	z.cfg.MaxSessionTimeout = time.Duration(n) * time.Millisecond
	return err
}

// setFsyncWarning treats 0 as one millisecond, the shortest time that ZooKeeper can measure.
func setFsyncWarning(z *zooCfg, value string) error {
	n, err := unsetBelowZero.parse(value, math.MaxInt32)
	if err == nil {
		z.cfg.FsyncWarning = time.Duration(max(n, 1)) * time.Millisecond
	}
	return err
}

// setBindAttempts treats 0 as no limit.
func setBindAttempts(z *zooCfg, value string) error {
	n, err := notNegative.parse(value, math.MaxInt32)
	z.cfg.BindAttempts = int(n)
	if n == 0 && err == nil {
		z.cfg.BindAttempts = -1
	}
	return err
}

// setMaxBuffer caps the value at maxMaxBuffer.
func setMaxBuffer(z *zooCfg, value string) error {
	n, err := positive.parse(value, math.MaxInt32)
	if n > maxMaxBuffer {
		z.warn(z.at("jute.maxbuffer"), "%s is too large; using %d and rejecting larger requests", value, maxMaxBuffer)
		n = maxMaxBuffer
	}
	z.cfg.MaxBuffer = int(n)
	return err
}

func setDataBudget(z *zooCfg, value string) (err error) {
	z.cfg.DataBudget, err = memory.ParseBudget(value)
	return err
}

// setClientPort treats 0 as no port, as ZooKeeper does.
func setClientPort(z *zooCfg, value string) (err error) {
	if value == "0" {
		return nil
	}
	z.clientPort, err = membership.ParsePort(value)
	z.hasPort = true
	return err
}

// setClientHost treats an empty address as localhost, as Java does.
func setClientHost(z *zooCfg, value string) (err error) {
	z.clientHost, err = z.parseClientHost("clientPortAddress", value)
	return err
}

func (z *zooCfg) parseClientHost(key, value string) (string, error) {
	if value == "" {
		z.warn(z.at(key), "is empty, so only local clients can connect; use 0.0.0.0 for all addresses")
		value = "localhost"
	}
	host := strings.TrimSuffix(strings.TrimPrefix(value, "["), "]")
	if host == "" || strings.ContainsAny(host, "[]/ \t,") {
		return "", fmt.Errorf("%q is not an address", value)
	}
	return host, nil
}

func setSecureHost(z *zooCfg, value string) (err error) {
	z.secureHost, err = z.parseClientHost("secureClientPortAddress", value)
	return err
}

func setSecurePort(z *zooCfg, value string) (err error) {
	if value == "0" {
		return nil
	}
	z.securePort, err = membership.ParsePort(value)
	return err
}

func setPeerType(z *zooCfg, value string) (err error) {
	z.hasPeerType = true
	z.observer, err = membership.ParseRole(value)
	return err
}

func setElectionAlg(_ *zooCfg, value string) error {
	if value != "3" {
		return fmt.Errorf("%q is not supported: use 3 (fast leader election)", value)
	}
	return nil
}

func setStandalone(z *zooCfg, value string) (err error) {
	z.standalone, err = properties.Bool(value)
	return err
}

var purgeUnits = []struct {
	suffix string
	unit   time.Duration
}{{"ms", time.Millisecond}, {"s", time.Second}, {"m", time.Minute}, {"h", time.Hour}, {"d", 24 * time.Hour}, {"", time.Hour}}

// setPurgeInterval parses a number of hours, or a number with a unit. 0 disables purging.
func setPurgeInterval(z *zooCfg, value string) error {
	for _, u := range purgeUnits {
		number, ok := strings.CutSuffix(value, u.suffix)
		if !ok {
			continue
		}
		n, err := zeroIsNone.parse(strings.TrimSpace(number), int64(math.MaxInt64/u.unit))
		z.cfg.PurgeInterval = time.Duration(n) * u.unit
		return err
	}
	return nil
}

// setSnapRetainCount raises a value below the minimum, as ZooKeeper does.
func setSnapRetainCount(z *zooCfg, value string) error {
	n, err := zeroIsNone.parse(value, math.MaxInt32)
	if err == nil && n < DefaultSnapRetainCount {
		z.warn(z.at("autopurge.snapRetainCount"), "%s is too small; using %d", value, DefaultSnapRetainCount)
		n = DefaultSnapRetainCount
	}
	z.cfg.SnapRetainCount = int(n)
	return err
}

// setSnapCount raises a value below the minimum, as ZooKeeper does.
func setSnapCount(z *zooCfg, value string) error {
	n, err := zeroIsNone.parse(value, math.MaxInt32)
	if err == nil && n < 2 {
		z.warn(z.at("snapCount"), "%s is too small; using 2", value)
		n = 2
	}
	z.cfg.SnapCount = int(n)
	return err
}

// setFourLetterWords parses a list of words. An unknown word is only a warning.
func setFourLetterWords(z *zooCfg, value string) error {
	words := []string{}
	for word := range strings.SplitSeq(value, ",") {
		word = strings.TrimSpace(word)
		if word == "" {
			continue
		}
		if _, known := admin.ParseWord(word); !known && word != "*" && word != backup.Word {
			z.warn(z.at("4lw.commands.whitelist"), "%q is not a four-letter word", word)
		}
		words = append(words, word)
	}
	z.cfg.FourLetterWords = words
	return nil
}
