// Package human formats and parses numbers and times for people. It also suggests the spelling of
// a name, and shows its invisible characters.
package human

import (
	"fmt"
	"time"
)

// Size formats a number of bytes.
func Size(bytes uint64) string {
	const step = 1024
	if bytes < step {
		return fmt.Sprintf("%d B", bytes)
	}
	value := float64(bytes) / step
	unit := 0
	for value >= step && unit < 4 {
		value /= step
		unit++
	}
	return fmt.Sprintf("%.1f %ciB", value, "KMGTP"[unit])
}

// SizeAtLeast formats a sum of sizes. It is incomplete if some of the sizes are unknown.
func SizeAtLeast(bytes uint64, incomplete bool) string {
	switch {
	case !incomplete:
		return Size(bytes)
	case bytes == 0:
		return "unknown"
	}
	return "at least " + Size(bytes)
}

// Duration formats a duration in its largest unit.
func Duration(d time.Duration) string {
	const day = 24 * time.Hour
	d = d.Abs()
	switch {
	case d < time.Minute:
		return fmt.Sprintf("%ds", int(d.Seconds()))
	case d < time.Hour:
		return fmt.Sprintf("%dm", int(d.Minutes()))
	case d < 2*day:
		return fmt.Sprintf("%dh", int(d.Hours()))
	}
	return fmt.Sprintf("%dd", int(d/day))
}

// Ago formats the time since t, or "-" if t is unknown.
func Ago(t, now time.Time) string {
	if t.IsZero() || t.Unix() <= 0 {
		return "-"
	}
	return Duration(now.Sub(t)) + " ago"
}

// Until formats the time until t.
func Until(t, now time.Time) string {
	switch {
	case t.IsZero() || t.Unix() <= 0:
		return "never"
	case t.Before(now):
		return "now"
	}
	return "in " + Duration(t.Sub(now))
}

// Plural formats a count with its noun, such as "1 pin" or "2 pins".
func Plural(n int, thing string) string {
	if n == 1 {
		return "1 " + thing
	}
	return fmt.Sprintf("%d %ss", n, thing)
}
