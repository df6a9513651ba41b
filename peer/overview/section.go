package overview

import (
	"context"
	"slices"
	"strings"

	"github.com/underlay/underlay/api"
)

// Section is a feature's part in the overview. All fields are optional.
type Section struct {
	// Report adds the feature's state on this peer to its health report. It must not wait for other
	// peers. It leaves out anything that it cannot read, so that the peer does not look down.
	Report func(context.Context, *api.Vitals)
	// Summarize derives the feature's fields of an overview from the health reports, and returns its
	// alerts.
	Summarize func(*api.Overview) []api.Alert
	// Explain may add to the texts of the finished overview's alerts and verdict.
	Explain func(*api.Overview)
}

// Add adds a feature's section. It must be called before Serve, and before any request.
func (c *Collector) Add(s Section) { c.sections = append(c.sections, s) }

// ownReport returns this peer's report, with the parts of all sections.
func (c *Collector) ownReport(ctx context.Context) (report, error) {
	v, err := c.self.Vitals(ctx)
	for _, s := range c.sections {
		if s.Report != nil {
			s.Report(ctx, &v)
		}
	}
	return report{v, c.self.SettingDigests()}, err
}

// summarizeSections fills in the fields of the sections, and returns their alerts.
func (d *draft) summarizeSections() (alerts []api.Alert) {
	for _, s := range d.sections {
		if s.Summarize != nil {
			alerts = append(alerts, s.Summarize(&d.Overview)...)
		}
	}
	return alerts
}

func (d *draft) explainSections() {
	for _, s := range d.sections {
		if s.Explain != nil {
			s.Explain(&d.Overview)
		}
	}
}

// maxNames is the maximum length of a list in an alert's text, see Names.
const maxNames = 10

// NamesAlert returns an alert whose text ends with the names that the callback extracts from each
// responding peer. It returns none if there are no names.
func NamesAlert(o *api.Overview, of func(api.PeerOverview) []string, a api.Alert) []api.Alert {
	var names []string
	for _, p := range o.Peers {
		if p.Answers() {
			names = append(names, of(p)...)
		}
	}
	if len(names) == 0 {
		return nil
	}
	slices.Sort(names)
	names = slices.Compact(names)
	if len(names) > maxNames {
		names = append(names[:maxNames], "and more")
	}
	a.Text += ": " + strings.Join(names, ", ") + "."
	return []api.Alert{a}
}
