package config

import (
	"fmt"
	"regexp"
	"strings"

	"github.com/underlay/underlay/internal/human"
	"github.com/underlay/underlay/internal/traffic"
)

// The smallest limits. A smaller value most likely lacks its unit.
const (
	minTrafficRate    = 1000
	minTrafficMonthly = 1000_000
)

// Traffic limits the bytes that this peer sends to outsiders. An empty field is no limit.
type Traffic struct {
	Rate    string
	Monthly string
}

func (t *Traffic) rows() []Setting {
	return []Setting{
		live(&t.Rate, "traffic.rate", "", optional(trafficRateProblem),
			"Maximum bytes a second that the gateway, Bitswap and anonymous S3 reads send together, such "+
				"as 1MB; empty: no limit. See docs/reference/limits.md."),
		live(&t.Monthly, "traffic.monthly", "", optional(monthlyProblem),
			"Allowance for the same bytes in 30 days, such as 2TB; empty: no limit. The peer sends at "+
				"most 1.1 times as much, and saves up at most three days' worth."),
	}
}

// Limits returns the validated settings as numbers.
func (t Traffic) Limits() traffic.Limits {
	return traffic.Limits{Rate: bytesPer(t.Rate, "/s"), Monthly: bytesPer(t.Monthly, "/month")}
}

// bytesPer parses a size with an optional suffix. It returns 0 for any other text.
func bytesPer(text, suffix string) uint64 {
	bytes, _ := human.ParseSize(strings.TrimSuffix(strings.TrimSpace(text), suffix))
	return bytes
}

// inBits matches the units in which providers state the speed of a line.
var inBits = regexp.MustCompile(`[KMG]b|(?i:bit|bps)`)

func trafficRateProblem(text string) string {
	if inBits.MatchString(text) {
		return fmt.Sprintf("must be in bytes a second, is %q; 8 Mbit/s are 1MB", text)
	}
	return unless(bytesPer(text, "/s") >= minTrafficRate, fmt.Sprintf(
		"must be a size such as 1MB or 500kB/s, at least 1kB, or empty for no limit; is %q", text))
}

func monthlyProblem(text string) string {
	return unless(bytesPer(text, "/month") >= minTrafficMonthly, fmt.Sprintf(
		"must be a size such as 500GB or 2TB, at least 1MB, or empty for no limit; is %q", text))
}
