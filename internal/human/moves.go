package human

import (
	"fmt"
	"strings"

	"github.com/underlay/underlay/api"
)

// Move formats the counters of a move.
func Move(m api.MoveStatus) string {
	var parts []string
	add := func(n int, text string) {
		if n > 0 {
			parts = append(parts, text)
		}
	}
	add(m.Pins, Plural(m.Pins, "pin"))
	add(m.Files, Plural(m.Files, "item")+" of the files")
	add(m.Keys, Plural(m.Keys, "key"))
	add(m.Names, Plural(m.Names, "name"))
	add(m.Settings, Plural(m.Settings, "setting"))
	add(m.Known, fmt.Sprintf("%d of them there already", m.Known))
	if m.DryRun {
		add(int(min(m.Bytes, 1)), Size(m.Bytes)+" to copy")
	} else {
		add(int(min(m.Bytes, 1)), Size(m.Bytes)+" copied")
	}
	add(m.Pending, fmt.Sprintf("%d to fetch", m.Pending))
	add(m.Incomplete, fmt.Sprintf("%d incomplete", m.Incomplete))
	add(m.Refused, fmt.Sprintf("%d refused", m.Refused))
	add(len(m.Warnings), Plural(len(m.Warnings), "warning"))
	switch {
	case m.PeerDown:
		parts = append(parts, "paused while "+m.PeerName+" is down")
	case parts == nil && m.Kind == api.MoveRepo && m.State == api.MoveDone:
		return "only blocks"
	case parts == nil && (m.State == api.MoveFailed || m.State == api.MoveStopped):
		return "nothing moved"
	case parts == nil:
		return "no pins"
	}
	return strings.Join(parts, ", ")
}
