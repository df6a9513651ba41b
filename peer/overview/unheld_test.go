package overview

import (
	"strings"
	"testing"
	"time"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/test/testkit"
)

// The verdict and the margin claim no more about a pin without a reachable copy than the cluster
// knows. Such a pin never costs a vote, and a member that is down may still have its last copy.
func TestPinWithoutAReachableCopy(t *testing.T) {
	const (
		notYet   = "except 1 pin without a complete copy yet."
		unknown  = "The content of 1 pin may be lost, or may never have arrived."
		lost     = "The content of 1 pin was seen before, and may be lost."
		unproven = "The content of 1 pin may never have arrived, or may be on an absent peer."
		away     = "peer3 is down. 1 pin cannot be read; it may have the only copy."
	)
	m, c := newModel(t, 3)
	for _, row := range []struct {
		letters string // see model.pin; "!" says that the first member has asked all in vain
		minimum int
		bytes   uint64
		content int
		text    string
	}{
		{"ffq", 0, 0, 2, notYet}, {"ffr", 2, 0, 2, notYet},
		{"ffq", 0, 9, 0, notYet}, {"ffr", 2, 9, 0, notYet},
		{"eeq", 0, 0, 2, unknown}, {"eer", 2, 0, 2, unknown},
		{"eeq", 0, 9, 0, lost}, {"eer", 2, 9, 0, lost},
		{"efd", 0, 0, 0, away}, {"erd", 2, 0, 0, away},
		{"efd", 0, 9, 0, away}, {"erd", 2, 9, 0, away},
		{"efd!", 0, 0, 1, unproven}, {"erd!", 2, 0, 1, unproven}, {"eed!", 0, 0, 1, unproven},
		{"efd!", 0, 9, 0, away}, {"eed!", 0, 9, 0, away}, {"eeq!", 0, 0, 2, unknown},
		{"rrd", 1, 0, 0, away}, {"rrd", 1, 9, 0, away},
	} {
		m.clear()
		down := strings.Count(row.letters, "d")
		m.bytes, m.states[2].reachable, c.last = row.bytes, down == 0, derivedCount{}
		letters, askedAll := strings.CutSuffix(row.letters, "!")
		m.pin(letters, row.minimum, time.Hour)
		recounted, err := c.recount.count(t.Context())
		testkit.Must(t, err)
		counts := []*count{recounted}
		if m.askedAll = ""; askedAll { // only backlogs say so
			m.askedAll, counts = m.states[0].id, nil
		}
		for _, counted := range append(counts, c.count(t.Context(), m.states)) {
			o := unfinished(3, down, 1, nil)
			o.count = counted
			o.complete()
			if !strings.HasSuffix(o.Verdict.Text, row.text) || o.MayLose.Content != row.content ||
				o.MayLose.Voters != 1-down || (o.Verdict.Grade == api.Bad) != (row.text == away) {
				t.Errorf("%+v: got %+v and %+v", row, o.Verdict, o.MayLose)
			}
			if last := counted.of(m.states[2].id.String()).Last; last != down {
				t.Errorf("%+v: the third peer may have %d last copies", row, last)
			}
		}
	}
}
