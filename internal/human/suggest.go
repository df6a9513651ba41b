package human

import (
	"slices"
	"strings"
)

// This file guesses the correct form of a misspelled name.

// Closest returns the candidate that is most similar to name, or "" if none is similar.
func Closest(name string, candidates []string) string {
	best := ""
	bestDistance := len(name)/3 + 1
	for _, c := range candidates {
		d := Distance(name, c)
		if d < bestDistance || (best == "" && d == bestDistance) {
			best = c
			bestDistance = d
		}
	}
	return best
}

// Misspelled returns the candidate that name is certainly a misspelling of. The two differ only in
// separators or case, or, in a longer name, by one letter. It returns "" if name is itself a
// candidate.
func Misspelled(name string, candidates []string) string {
	if slices.Contains(candidates, name) {
		return ""
	}
	found, name := "", normalize(name)
	for _, c := range candidates {
		other := normalize(c)
		oneLetter := len(c) > 5 && max(len(name)-len(other), len(other)-len(name)) <= 1
		if other == name || oneLetter && Distance(name, other) == 1 {
			found = c
		}
	}
	return found
}

// normalize removes separators and converts to lower case.
func normalize(name string) string {
	return strings.Map(func(r rune) rune {
		if r == '_' || r == '-' || r == ' ' {
			return -1
		}
		return r
	}, strings.ToLower(name))
}

// Distance returns the number of bytes to insert, delete or change to get from a to b. It ignores
// separators and case.
func Distance(a, b string) int {
	a, b = normalize(a), normalize(b)
	row := make([]int, len(b)+1)
	for j := range row {
		row[j] = j
	}
	for i := range len(a) {
		diagonal := row[0]
		row[0] = i + 1
		for j := range len(b) {
			cost := diagonal
			if a[i] != b[j] {
				cost++
			}
			diagonal = row[j+1]
			row[j+1] = min(cost, row[j]+1, row[j+1]+1)
		}
	}
	return row[len(b)]
}
