package human

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/underlay/underlay/api"
)

// Copies formats the least and the greatest number of holders: "2", "2-3", or "all" for every peer.
func Copies(low, high int) string {
	switch {
	case high < 0:
		return "all"
	case low == high || low == 0:
		return strconv.Itoa(high)
	}
	return strconv.Itoa(low) + "-" + strconv.Itoa(high)
}

// ParseCopies is the inverse of Copies. It also accepts -1 for every peer.
func ParseCopies(text string) (low, high int, err error) {
	if text == "all" || text == "-1" {
		return -1, -1, nil
	}
	first, second, span := strings.Cut(text, "-")
	if !span {
		second = first
	}
	low, lowErr := strconv.Atoi(first)
	high, highErr := strconv.Atoi(second)
	if lowErr != nil || highErr != nil || low < 1 || high < low {
		return 0, 0, fmt.Errorf("%q is not a number of copies; use one such as 2, 2-3 or all", text)
	}
	return low, high, nil
}

// Rate formats bytes per second; 0 is no limit.
func Rate(bytes uint64) string {
	if bytes == 0 {
		return "no limit"
	}
	return Size(bytes) + "/s"
}

// Transfers describes the running transfers between members, or returns "" if there are none.
func Transfers(t *api.Transfers) string {
	if t == nil || t.Reason == "" {
		return ""
	}
	what := map[string]string{api.ForDrain: "draining", api.ForZones: "separating holders",
		api.ForBalance: "balancing"}[t.Reason]
	if what == "" {
		what = "changing copies"
	}
	text := fmt.Sprintf("%s: %s and %s left", what, Plural(t.Pins, "pin"), Size(t.Bytes))
	if t.SecondsLeft > 0 {
		text += fmt.Sprintf(", about %s at %s", Duration(time.Duration(t.SecondsLeft)*time.Second),
			Rate(t.Rate))
	}
	return text
}
