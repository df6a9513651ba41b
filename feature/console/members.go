package console

import (
	"net/http"
	"net/url"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/internal/human"
	"github.com/underlay/underlay/proxy/fault"
)

// removeMember removes a peer from the cluster. If the peer is reachable and has pins that others
// can take over, removeMember begins a drain instead. The REST API refuses to remove a member
// that may have the last copy of a pin.
func removeMember(c *call) error {
	p, member := c.cluster.Peer(c.form.Get("id"))
	switch {
	case !member: // leave it to the REST API to report an unknown peer
	case p.Counts == nil:
		return fault.Errorf(http.StatusConflict, "the copies of the pins are not counted yet, so %s "+
			"may have the last one; try again later", p.Label())
	case !p.Answers() && p.Counts.Last > 0:
		return fault.Errorf(http.StatusConflict, "%s may have the last copy of %s; start it, or run "+
			"\"underlay peers rm --force %s\" if it is lost for good", p.Label(),
			human.Plural(p.Counts.Last, "pin"), p.ID)
	case mustDrain(c.cluster, p):
		return changeDrain(c, http.MethodPost, "draining")
	}
	return deleteResource(c, "/peers", "left", "members")
}

// mustDrain reports whether a member has pins that others can take over.
func mustDrain(o api.Overview, p api.PeerOverview) bool {
	drain, _ := o.Drain(p.ID)
	return p.Answers() && !drain.Done && p.Counts.Assigned > drain.NoPeer
}

// cancelDrain makes a draining member hold pins again.
func cancelDrain(c *call) error { return changeDrain(c, http.MethodDelete, "saved") }

func changeDrain(c *call, method, action string) error {
	route := "/peers/" + url.PathEscape(c.form.Get("id")) + "/drain"
	if err := c.callAPI(method, route, nil, nil); err != nil {
		return err
	}
	return backToAdmin(c, action, "members")
}

// drainText describes the progress of a member's drain. It also works before the leader has counted
// the member's pins.
func drainText(o api.Overview, id string) string {
	drain, _ := o.Drain(id)
	return "It is " + human.Drain(drain) + "."
}
