package human

import (
	"errors"
	"math"
	"regexp"
	"strconv"
	"strings"
	"time"
)

var (
	errSize     = errors.New("must be a size such as 1000000, 500MiB or 2TB")
	errDuration = errors.New("must be a duration with its unit, such as 90s, 1h30m, 7d or 2 weeks")
	errTime     = errors.New("must be a time such as 2030-01-31, 2030-01-31 12:00 or " +
		"2030-01-31T12:00:00+02:00; one without a zone is in UTC")
)

// sizeForm matches a number, the letter of a unit, and an i for a power of 1024.
var sizeForm = regexp.MustCompile(`(?i)^([0-9]+(?:\.[0-9]+)?) *(?:([kmgtp])(i)?)?b?$`)

// ParseSize parses a size in bytes, with a unit of 1000 (kB, MB) or 1024 (KiB, MiB), or without a
// unit.
func ParseSize(s string) (uint64, error) {
	parts := sizeForm.FindStringSubmatch(strings.TrimSpace(s))
	if parts == nil {
		return 0, errSize
	}
	unit := uint64(1)
	step := uint64(1000)
	if parts[3] != "" {
		step = 1024
	}
	for range strings.Index("bkmgtp", strings.ToLower(parts[2] + "b")[:1]) {
		unit *= step
	}
	if n, err := strconv.ParseUint(parts[1], 10, 64); err == nil && n <= math.MaxInt64/unit {
		return n * unit, nil
	}
	value, err := strconv.ParseFloat(parts[1], 64)
	if err != nil {
		return 0, errSize
	}
	value *= float64(unit)
	if value >= math.MaxInt64 {
		return 0, errSize
	}
	return uint64(value), nil
}

// durationPart is a number with its unit.
var durationPart = regexp.MustCompile(`^ *([0-9]+(?:\.[0-9]*)?|\.[0-9]+) *([a-zµμ]+)`)

// ParseDuration parses a duration like [time.ParseDuration]. It also accepts weeks, days of 24
// hours, spaces and whole words, such as "2 weeks" or "1d 12h".
func ParseDuration(s string) (time.Duration, error) {
	rest := strings.ToLower(strings.TrimSpace(s))
	if d, err := time.ParseDuration(rest); err == nil {
		return d, nil
	}
	rest, negative := strings.CutPrefix(rest, "-")
	if rest == "" {
		return 0, errDuration
	}
	sum := time.Duration(0)
	for rest != "" {
		part := durationPart.FindStringSubmatch(rest)
		if part == nil {
			return 0, errDuration
		}
		unit, times := unitOf(part[2])
		d, err := time.ParseDuration(part[1] + unit)
		if err != nil || d > (math.MaxInt64-sum)/times {
			return 0, errDuration
		}
		sum += d * times
		rest = rest[len(part[0]):]
	}
	if negative {
		return -sum, nil
	}
	return sum, nil
}

// months matches a duration whose first unit is a capital M.
var months = regexp.MustCompile(`^\s*[0-9.]+ *M($|[^a-zA-Z])`)

// ParseLifetime is [ParseDuration] for a time after which content is removed. It refuses "6M",
// because people mean months by it.
func ParseLifetime(s string) (time.Duration, error) {
	if months.MatchString(s) {
		return 0, errors.New("the unit M is ambiguous; write 6m for minutes, or 180d for six months")
	}
	return ParseDuration(s)
}

// unitOf returns the unit of [time.ParseDuration] for a word, and the factor between them.
func unitOf(word string) (unit string, times time.Duration) {
	switch word {
	case "second", "seconds", "sec", "secs":
		return "s", 1
	case "minute", "minutes", "min", "mins":
		return "m", 1
	case "hour", "hours", "hr", "hrs":
		return "h", 1
	case "d", "day", "days":
		return "h", 24
	case "w", "week", "weeks":
		return "h", 7 * 24
	}
	return word, 1
}

// ParseTime parses a point in time in the usual forms. Without a zone it is in UTC. Dates such as
// 01/02/2030 are refused, because they are ambiguous.
func ParseTime(s string) (time.Time, error) {
	text := strings.ToUpper(strings.TrimSpace(s))
	date, clock, _ := strings.Cut(strings.Replace(text, " ", "T", 1), "T")
	clock = strings.ReplaceAll(strings.TrimSuffix(clock, "UTC"), " ", "")
	if clock == "" {
		clock = "00:00"
	}
	for _, form := range []string{"15:04:05", "15:04"} {
		for _, zone := range []string{"", "Z07:00", "Z0700", "Z07"} {
			if t, err := time.Parse(time.DateOnly+"T"+form+zone, date+"T"+clock); err == nil {
				return t, nil
			}
		}
	}
	return time.Time{}, errTime
}

// ExpandHome replaces ~, $HOME or ${HOME} at the beginning of a path with the home directory, as a
// shell does. If home is empty, the path stays unchanged.
func ExpandHome(path, home string) string {
	for _, name := range []string{"~", "$HOME", "${HOME}"} {
		rest, found := strings.CutPrefix(path, name)
		if found && home != "" && (rest == "" || rest[0] == '/') {
			return home + rest
		}
	}
	return path
}
