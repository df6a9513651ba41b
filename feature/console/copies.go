package console

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/internal/human"
	"github.com/underlay/underlay/proxy/rest"
)

// copiesOptions lists the choices for the number of copies in this cluster. They always include the
// current value, even if that is a range.
func copiesOptions(o api.Overview, current string) []option {
	options := []option{{"0", "Default"}, {"-1", "All peers"}}
	for n := range o.Peers {
		options = append(options, option{strconv.Itoa(n + 1), human.Plural(n+1, "peer")})
	}
	low, high, err := parseCopies(current)
	if err != nil {
		return options
	}
	if listed := low == high && high <= len(o.Peers); !listed {
		options = append(options, option{current, replication(low, high)})
	}
	return options
}

// formatCopies is the inverse of parseCopies.
func formatCopies(low, high int) string {
	if low == high {
		return strconv.Itoa(low)
	}
	return fmt.Sprintf("%d-%d", low, high)
}

// parseCopies parses a number of copies from a form: one number, or a range LOW-HIGH.
func parseCopies(value string) (low, high int, err error) {
	value = strings.TrimSpace(value)
	if value == "" {
		return 0, 0, nil
	}
	first, second, span := strings.Cut(value, "-")
	if first == "" || !span { // the value is a single number, which may be negative
		first = value
		second = value
	}
	low, err = strconv.Atoi(first)
	if err == nil {
		high, err = strconv.Atoi(second)
	}
	if err != nil {
		return 0, 0, badRequest("%q is not a number of copies", value)
	}
	if err := rest.CheckReplication(low, high); err != nil {
		return 0, 0, badRequest("%q copies: %w", value, err)
	}
	return low, high, nil
}
