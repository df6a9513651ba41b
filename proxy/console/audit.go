package console

import (
	"cmp"
	"net/http"
	"slices"
	"time"

	wire "github.com/underlay/underlay/api"
	"github.com/underlay/underlay/internal/human"
)

// auditShown is how many entries the page has.
const auditShown = 500

// auditData is the input of the template for the audit log.
type auditData struct {
	Lines []auditLine
	Pins  bool // it includes the changes of pins
}

// auditLine is an entry of the audit log.
type auditLine struct {
	What, By, From, Via, When string
	At                        time.Time
}

// audit shows who has changed credentials, settings, members, names and denied content, the latest
// first.
func (c *Console) audit(w http.ResponseWriter, r *http.Request) error {
	d := auditData{Pins: r.URL.Query().Has("pins")}
	entries, err := c.o.Audit.Entries(r.Context(),
		wire.AuditQuery{Limit: auditShown, NoPins: !d.Pins})
	if err != nil {
		return err
	}
	o, err := c.o.Overview.Overview(r.Context())
	if err != nil {
		return err
	}
	peers := make(map[string]string)
	for _, p := range o.Peers {
		peers[p.ID] = p.Label()
	}
	for _, e := range slices.Backward(entries) {
		d.Lines = append(d.Lines, lineOf(e, peers, o.At))
	}
	return c.show(w, r, http.StatusOK, "audit", "Audit log", d)
}

func lineOf(e wire.AuditEntry, peers map[string]string, now time.Time) auditLine {
	return auditLine{What: cmp.Or(e.Detail, e.What), By: cmp.Or(e.Account, e.Credential), From: e.From,
		When: human.Ago(e.At, now), At: e.At, Via: cmp.Or(peers[e.Via], e.Via)}
}
