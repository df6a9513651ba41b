package overview

import (
	"context"
	"strings"
	"testing"

	wire "github.com/underlay/underlay/api"
)

// lonePeer reports only its name.
type lonePeer struct{ Self }

func (lonePeer) Vitals(context.Context) (wire.Vitals, error) {
	return wire.Vitals{Name: "own"}, nil
}

// A section's report becomes an alert, which lowers the verdict. Silent peers are left out.
func TestSections(t *testing.T) {
	c := &Collector{self: lonePeer{}}
	c.Add(Section{})
	c.Add(Section{
		Report: func(_ context.Context, v *wire.Vitals) { v.Gateway = v.Name },
		Summarize: func(o *wire.Overview) []wire.Alert {
			return []wire.Alert{{Text: Names(o,
				func(p wire.PeerOverview) []string { return strings.Fields(p.Gateway) })}}
		},
		Explain: func(o *wire.Overview) { o.Verdict.Text += " Explained." },
	})
	v, err := c.vitals(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	o := unfinished(3, 0, 5, &wire.Copies{})
	o.sections = c.sections
	o.Peers[0].Gateway, o.Peers[1].Gateway, o.Peers[2].Gateway = v.Gateway, "other own", "last"
	o.complete()
	if len(o.Alerts) != 1 || o.Alerts[0].Text != "last, other, own" || o.Verdict.Grade != wire.Warn ||
		o.Verdict.Text != "Everything is available. Explained." {
		t.Errorf("got %+v and %+v", o.Alerts, o.Verdict)
	}
	o.Peers[2].Error = "no route"
	if got := o.summarizeSections()[0].Text; got != "other, own" {
		t.Errorf("with a silent peer: got %q", got)
	}
}
