package human

import (
	"fmt"
	"math"
	"strings"

	"github.com/underlay/underlay/api"
)

// MirrorTotals says how much of its source a mirror holds, and how much is dropped or denied.
func MirrorTotals(m api.Mirror) string {
	text := "holds nothing of the source"
	switch held := Size(m.Held.Bytes); {
	case m.Missing.Pieces > 0:
		text = fmt.Sprintf("holds %s of about %s (%s)", held, Size(MirrorSourceBytes(m)), MirrorShare(m))
	case m.Held.Pieces > 0:
		text = fmt.Sprintf("holds %s (%s)", held, MirrorShare(m))
	}
	if m.Dropped.Pieces > 0 {
		text += ", and " + Size(m.Dropped.Bytes) + " that the source has dropped"
		if m.Holes != nil {
			text += " or that a hole hides"
		}
	}
	if m.Denied > 0 {
		text += "; " + Plural(m.Denied, "block") + " denied"
	}
	return text
}

// MirrorSourceBytes estimates the size of a source. A false size does not make it overflow.
func MirrorSourceBytes(m api.Mirror) uint64 {
	return m.Held.Bytes + min(m.Missing.Bytes, math.MaxUint64-m.Held.Bytes)
}

// MirrorPercent returns the held part of a source. It is 100 only if nothing is missing.
func MirrorPercent(m api.Mirror) int {
	if m.Held.Pieces > 0 && !m.IsPartial() {
		return 100
	}
	return min(int(100*float64(m.Held.Bytes)/float64(max(MirrorSourceBytes(m), 1))), 99)
}

// MirrorShare formats MirrorPercent. It returns "-" if the mirror knows no pieces.
func MirrorShare(m api.Mirror) string {
	if m.Held.Pieces+m.Missing.Pieces == 0 {
		return "-"
	}
	return fmt.Sprintf("%d%%", MirrorPercent(m))
}

// MirrorNotes returns the notes of a mirror. They may quote its source, so the caller escapes them.
func MirrorNotes(m api.Mirror) []string {
	return strings.FieldsFunc(m.Notes, func(r rune) bool { return r == '\n' })
}
