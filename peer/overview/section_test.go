package overview

import (
	"context"
	"strings"
	"testing"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/test/testkit"
)

// lonePeer reports only its name.
type lonePeer struct{ Self }

func (lonePeer) SettingDigests() map[string]string { return nil }

func (lonePeer) Vitals(context.Context) (api.Vitals, error) {
	return api.Vitals{Name: "own"}, nil
}

// A section's report becomes an alert, which lowers the verdict. Silent peers are left out.
func TestSections(t *testing.T) {
	c := &Collector{self: lonePeer{}}
	c.Add(Section{})
	c.Add(Section{
		Report: func(_ context.Context, v *api.Vitals) { v.Gateway = v.Name },
		Summarize: func(o *api.Overview) []api.Alert {
			return NamesAlert(o,
				func(p api.PeerOverview) []string { return strings.Fields(p.Gateway) }, api.Alert{Text: "At"})
		},
		Explain: func(o *api.Overview) { o.Verdict.Text += " Explained." },
	})
	v, err := c.ownReport(t.Context())
	testkit.Must(t, err)
	o := unfinished(3, 0, 5, &api.Copies{})
	o.sections = c.sections
	o.Peers[0].Gateway, o.Peers[1].Gateway, o.Peers[2].Gateway = v.Gateway, "other own", "last"
	o.complete()
	if len(o.Alerts) != 1 || o.Alerts[0].Text != "At: last, other, own." ||
		o.Verdict.Grade != api.Warn ||
		o.Verdict.Text != "Everything is available. Explained." {
		t.Errorf("got %+v and %+v", o.Alerts, o.Verdict)
	}
	o.Peers[2].Error = "no route"
	if got := o.summarizeSections()[0].Text; got != "At: other, own." {
		t.Errorf("with a silent peer: got %q", got)
	}
}
