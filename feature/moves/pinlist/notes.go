package pinlist

import (
	"fmt"
	"slices"
	"strings"

	"github.com/underlay/underlay/internal/human"
)

// The reasons to skip an item.
const (
	skipDeleted  = "that the owner had deleted or unpinned"
	skipIndirect = "of the type indirect, which their roots cover"
	skipShard    = "of the type shard, which their roots cover"
)

// The notes about formats that omit some options of their pins.
const (
	noteStatus = "a list of statuses has no modes, copies or expiry; the output of " +
		"\"pin ls\" in JSON has them"
	noteMetadata = "the text of \"ipfs-cluster-ctl pin ls\" leaves out the metadata of some pins; " +
		"adopt its output with --enc=json too"
	noteZone = "\"ipfs-cluster-ctl pin ls\" prints times without a zone, so expiry is taken as UTC; " +
		"its output with --enc=json has the zone"
)

// maxDropped is the number of dropped fields that a note names.
const maxDropped = 20

// notes collects the parts of a list that do not become pins.
type notes struct {
	itemCounts []tally
	dropped    []string // labels of fields
	further    furtherCIDs
	others     []string
	more       string // the field in which the latest page announces another one
	pages      int    // the number of responses read
	totalPages int    // the number of pages that the latest response declares
}

// tally counts the items that one note is about.
type tally struct {
	format string // has a %s for the number of items
	items  int
	first  string
}

func (n *notes) count(format string, e Entry) {
	i := slices.IndexFunc(n.itemCounts, func(t tally) bool { return t.format == format })
	if i >= 0 {
		n.itemCounts[i].items++
		return
	}
	first := e.Place()
	if e.Name != "" {
		first += fmt.Sprintf(" (%.60s)", e.Name)
	}
	n.itemCounts = append(n.itemCounts, tally{format, 1, first})
}

// drop notes a field whose value no pin gets.
func (n *notes) drop(label string) {
	if len(n.dropped) <= maxDropped && !slices.Contains(n.dropped, label) {
		n.dropped = append(n.dropped, label)
	}
}

func (n *notes) add(text string) {
	if !slices.Contains(n.others, text) {
		n.others = append(n.others, text)
	}
}

func (n *notes) texts() (all []string) {
	if omitted := n.omissions(); omitted.CIDs != "" {
		all = append(all, omitted.CIDs+"; to include them, put them into a list of their own")
	}
	for _, t := range n.itemCounts {
		all = append(all, fmt.Sprintf(t.format, human.Plural(t.items, "item"))+"; the first is "+t.first)
	}
	if len(n.dropped) > 0 {
		var labels []string
		for _, label := range n.dropped {
			labels = append(labels, fmt.Sprintf("%.40s", printable(label)))
		}
		if len(labels) > maxDropped {
			labels[maxDropped] = "and others"
		}
		all = append(all, "pins do not keep these fields of the list: "+strings.Join(labels, ", "))
	}
	return append(all, n.others...)
}
