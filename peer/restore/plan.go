package restore

import (
	"bytes"
	"slices"
	"strings"

	"github.com/underlay/underlay/api"
)

// maxExamples is the maximum number of example names that a plan lists for each kind of item.
const maxExamples = 5

// effect is the kind of change that a restore makes to an item. A plan has one section for each.
type effect int

const (
	removes effect = iota
	reverts
	keeps
)

// planEntry is one item in a plan, with its effect.
type planEntry struct {
	effect     effect
	kind, name string
}

// planEntries returns the plan's entries for a change, after the rules have decided its result.
func (c *Change) planEntries() []planEntry {
	m := c.subject
	switch {
	case m.kind == "", !c.Current.Exists, c.Result.equals(c.Current):
		return c.notes
	case c.Result.Exists:
		m.effect = reverts
	}
	return append(c.notes, m)
}

func (v Value) equals(other Value) bool {
	return v.Exists == other.Exists && bytes.Equal(v.Data, other.Data)
}

// plan has the number and some example names of the affected items, by effect and then by kind.
type plan [keeps + 1][]api.RestoreItems

func (p *plan) add(m planEntry) {
	i, found := slices.BinarySearchFunc(p[m.effect], m.kind,
		func(items api.RestoreItems, kind string) int { return strings.Compare(items.Kind, kind) })
	if !found {
		p[m.effect] = slices.Insert(p[m.effect], i, api.RestoreItems{Kind: m.kind})
	}
	items := &p[m.effect][i]
	items.Count++
	if m.name != "" && len(items.Examples) < maxExamples && !slices.Contains(items.Examples, m.name) {
		items.Examples = append(items.Examples, m.name)
	}
}

func (p *plan) toAPI() *api.RestorePlan {
	return &api.RestorePlan{Removes: p[removes], Reverts: p[reverts], Keeps: p[keeps]}
}
