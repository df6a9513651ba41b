package policy

import (
	"bytes"
	"hash/maphash"
	"iter"
	"maps"
	"slices"

	"github.com/underlay/underlay/internal/cachetag"
)

// report calls Options.Changed with the cache tags of the rules that only one of two sets of lists
// has.
func (p *Policy) report(before, after []*list) {
	if p.changed == nil {
		return
	}
	tags := make(map[string]bool)
	for _, pair := range [][2][]*list{{before, after}, {after, before}} {
		for more := range tagsOnlyIn(without(pair[0], pair[1]), without(pair[1], pair[0])) {
			for _, tag := range more {
				tags[tag] = true
			}
			if len(tags) > cachetag.MaxPerChange || tags[cachetag.All] {
				p.changed([]string{cachetag.All})
				return
			}
		}
	}
	if len(tags) > 0 {
		p.changed(slices.Sorted(maps.Keys(tags)))
	}
}

// without returns the lists that are neither nil nor among the others.
func without(lists, others []*list) []*list {
	return slices.DeleteFunc(slices.Clone(lists),
		func(l *list) bool { return l == nil || slices.Contains(others, l) })
}

// tagsOnlyIn yields the tags of each rule of the lists that the others do not have.
func tagsOnlyIn(lists, others []*list) iter.Seq[[]string] {
	seed := maphash.MakeSeed()
	var known []uint64 // takes less memory than the lines
	for _, l := range others {
		for line := range l.lines {
			known = append(known, maphash.Bytes(seed, line))
		}
	}
	slices.Sort(known)
	return func(yield func([]string) bool) {
		for _, l := range lists {
			for line := range l.lines {
				if _, has := slices.BinarySearch(known, maphash.Bytes(seed, line)); has {
					continue
				}
				if !yield(cachetag.OfRule(string(withoutSign(bytes.Fields(line)[0])))) {
					return
				}
			}
			for _, d := range l.hashes {
				has := slices.ContainsFunc(others, func(o *list) bool { return o.hashes.has(d) })
				if !has && !yield(cachetag.OfHash(d)) {
					return
				}
			}
		}
	}
}

// lines yields the rules of a list, except the plain double hashes.
func (l *list) lines(yield func([]byte) bool) {
	for _, entry := range l.indexed.index {
		if !yield(l.indexed.line(entry)) {
			return
		}
	}
	for _, line := range l.otherLines {
		if !yield([]byte(line)) {
			return
		}
	}
}
