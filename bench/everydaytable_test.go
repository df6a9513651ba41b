package bench

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/underlay/underlay/test/testkit"
)

func (c callCost) milliseconds() float64    { return milliseconds(c.took) }
func (c callCost) cpuMilliseconds() float64 { return milliseconds(c.cpu) }

// median returns the median of a cell's rounds, or 0 if the cell was not measured.
func (r *everydayRun) median(row, side string, scale int, figure func(callCost) float64) float64 {
	return testkit.Median(each(r.figures[everydayCell{row, side, scale}], figure))
}

// speedup returns how many times faster one of our sides is than kubo, or than the fastest row in
// row.against. It returns 0 if a figure is missing.
func (r *everydayRun) speedup(row everydayRow, side string, scale int) float64 {
	took := func(row, side string) float64 { return r.median(row, side, scale, callCost.milliseconds) }
	other := took(row.name, "kubo")
	if row.against != nil {
		other = slices.Min(each(row.against, func(name string) float64 { return took(name, side) }))
	}
	if ours := took(row.name, side); ours > 0 {
		return other / ours
	}
	return 0
}

// The titles of the tables.
const (
	apiTable      = "The RPC API and the gateway, against kubo"
	commandsTable = "Our commands, against those of ipfs"
	ownTable      = "Without a counterpart in kubo, against our fastest way to the same result"
)

func (row everydayRow) table() string {
	switch {
	case row.against != nil:
		return ownTable
	case strings.HasPrefix(row.name, "cli-"):
		return commandsTable
	default:
		return apiTable
	}
}

func (r *everydayRun) markdown() string {
	var out strings.Builder
	for _, title := range []string{apiTable, commandsTable, ownTable} {
		rows := slices.DeleteFunc(slices.Clone(r.rows), func(row everydayRow) bool {
			return row.table() != title
		})
		if len(rows) > 0 {
			fmt.Fprintf(&out, "\n### %s\n\n%s", title, r.table(rows))
		}
	}
	fmt.Fprintf(&out, "\nSeed %d; medians of %d rounds, or of fewer with *. Times are for one call. "+
		"CPU is that of all nodes of a side.\n\n", r.seed, r.rounds)
	return out.String()
}

func (r *everydayRun) table(rows []everydayRow) string {
	ours := slices.DeleteFunc(slices.Clone(r.sides), func(side string) bool { return side == "kubo" })
	timed := r.sides
	if rows[0].against != nil {
		timed = ours
	}
	header := slices.Concat([]string{"row", "size"}, suffixed(ours, ", times faster"),
		suffixed(timed, ", ms"), suffixed(timed, ", CPU ms"))
	lines := [][]string{header, slices.Repeat([]string{"---"}, len(header))}
	for _, row := range rows {
		for _, scale := range r.scales {
			lines = append(lines, r.line(row, scale, ours, timed))
		}
	}
	addMean := func(size string, scales ...int) {
		line := []string{"**geometric mean**", size}
		for _, side := range ours {
			line = append(line, figureText(r.meanSpeedup(rows, side, scales)))
		}
		lines = append(lines, append(line, make([]string, 2*len(timed))...))
	}
	for _, scale := range r.scales {
		addMean(fmt.Sprint("size ", scale), scale)
	}
	if len(r.scales) > 1 {
		addMean("both sizes", r.scales...)
	}
	var out strings.Builder
	for _, line := range lines {
		fmt.Fprintf(&out, "| %s |\n", strings.Join(line, " | "))
	}
	return out.String()
}

func (r *everydayRun) line(row everydayRow, scale int, ours, timed []string) []string {
	line := []string{row.name, fmt.Sprint(scale*row.size.n, " ", row.size.unit)}
	if row.against != nil {
		line[0] += " / " + strings.Join(row.against, ", ")
	}
	if len(timed) > 0 && len(r.figures[everydayCell{row.name, timed[0], scale}]) < r.rounds {
		line[1] += " *"
	}
	for _, side := range ours {
		line = append(line, figureText(r.speedup(row, side, scale)))
	}
	for _, figure := range []func(callCost) float64{callCost.milliseconds, callCost.cpuMilliseconds} {
		for _, side := range timed {
			line = append(line, figureText(r.median(row.name, side, scale, figure)))
		}
	}
	return line
}

// meanSpeedup returns the geometric mean of the speedups, or 0 if one is missing.
func (r *everydayRun) meanSpeedup(rows []everydayRow, side string, scales []int) float64 {
	var logarithms []float64
	for _, row := range rows {
		for _, scale := range scales {
			logarithms = append(logarithms, math.Log(r.speedup(row, side, scale)))
		}
	}
	return math.Exp(mean(logarithms))
}

func suffixed(words []string, suffix string) []string {
	return times(len(words), func(i int) string { return words[i] + suffix })
}

func figureText(value float64) string {
	switch {
	case value == 0:
		return "-"
	case value < 10:
		return fmt.Sprintf("%.2f", value)
	case value < 100:
		return fmt.Sprintf("%.1f", value)
	default:
		return fmt.Sprintf("%.0f", value)
	}
}
