package human

import (
	"strconv"
	"strings"

	"github.com/underlay/underlay/api"
)

// DecimalSize formats bytes in units of 1000, in which providers charge for traffic.
func DecimalSize(bytes uint64) string {
	units := []string{"B", "kB", "MB", "GB", "TB", "PB", "EB"}
	value := float64(bytes)
	for value >= 999.5 {
		value, units = value/1000, units[1:]
	}
	return strconv.FormatFloat(value, 'g', 3, 64) + " " + units[0]
}

// Allowance describes the level of a peer's allowance of traffic.
func Allowance(a api.Allowance) string {
	text := DecimalSize(a.Left) + " of " + DecimalSize(a.Capacity) + " left"
	switch a.State {
	case api.AllowanceKeysOnly:
		return text + ", only for keys"
	case api.AllowanceSpent:
		return text + ", spent"
	}
	return text
}

// Allowances describes the allowances of the responding peers, or returns "" if none has one.
func Allowances(o api.Overview) string {
	var all []string
	for _, p := range o.Peers {
		if p.Answers() && p.Traffic != nil && p.Traffic.Allowance != nil {
			all = append(all, p.Label()+" has "+Allowance(*p.Traffic.Allowance))
		}
	}
	return strings.Join(all, "; ")
}
