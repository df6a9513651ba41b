package website

import (
	"fmt"
	"slices"
	"strings"
)

const (
	// maxRules bounds the redirects or headers of a file, and so their memory.
	maxRules = 50_000
	// maxInexact bounds the patterns with a star or placeholder, and so the work for a request.
	maxInexact = 5_000
	// ruleMemory is the memory in bytes that a rule uses in addition to its text.
	ruleMemory = 200
)

var (
	errTooMany = fmt.Errorf("a file can have at most %d rules; replace similar lines with one that "+
		"has a *", maxRules)
	errTooManyInexact = fmt.Errorf("a file can have at most %d paths with a * or a placeholder",
		maxInexact)
)

// index numbers patterns from 0, and finds the few that may match a path.
type index struct {
	byFolder       map[string][]int32
	longest        int // of the keys
	count, inexact int
}

// add gives a pattern the next number, unless the index is full.
func (x *index) add(p pattern) error {
	switch exact := p.isExact(); {
	case x.count == maxRules:
		return errTooMany
	case !exact && x.inexact == maxInexact:
		return errTooManyInexact
	case !exact:
		x.inexact++
	}
	if x.byFolder == nil {
		x.byFolder = make(map[string][]int32)
	}
	folder := p.folder()
	x.byFolder[folder] = append(x.byFolder[folder], int32(x.count))
	x.longest = max(x.longest, len(folder))
	x.count++
	return nil
}

// candidates returns the numbers of the patterns that may match a path, in ascending order.
func (x *index) candidates(path string) (numbers []int32) {
	path = strings.TrimSuffix(path, "/")
	for end := range min(len(path), x.longest) + 1 {
		if end == len(path) || path[end] == '/' {
			numbers = append(numbers, x.byFolder[path[:end]]...)
		}
	}
	slices.Sort(numbers)
	return numbers
}
