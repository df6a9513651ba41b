package console

import (
	"context"
	"net/http"
	"slices"
	"time"

	wire "github.com/underlay/underlay/api"
)

// recentEvents is how many events the page shows when it opens.
const recentEvents = 50

// Events reads the changes of the pinset that this peer has recorded.
type Events interface {
	// RecentEvents returns up to limit of the latest changes, the oldest first. GET
	// /events?since=since continues after them.
	RecentEvents(limit int) (recent []wire.Event, since string)
	// EventsBefore calls f with the changes before a time, the latest first, until f returns false.
	EventsBefore(ctx context.Context, until time.Time, f func(wire.Event) bool) error
}

// eventsData is the input of the template for live events.
type eventsData struct {
	Recent []recentEvent // the latest first
	Since  string
	Kinds  []string
	Peers  []peerName
}

// recentEvent is an event with its time in the browser's time zone.
type recentEvent struct {
	wire.Event
	When, Stamp string
}

// peerName is an option in the filter by peer.
type peerName struct{ ID, Label string }

// events shows the latest events. The page's script adds new ones.
func (c *Console) events(w http.ResponseWriter, r *http.Request) error {
	o, err := c.o.Overview.Overview(r.Context())
	if err != nil {
		return err
	}
	d := eventsData{Kinds: []string{wire.EventPinned, wire.EventUnpinned, wire.EventStatus,
		wire.EventMembership}}
	for _, p := range o.Peers {
		d.Peers = append(d.Peers, peerName{p.ID, p.Label()})
	}
	recent, since := c.o.Events.RecentEvents(recentEvents)
	d.Since = since
	for _, e := range slices.Backward(recent) {
		at := e.At.In(zoneOf(r))
		when := at.Format("15:04:05")
		if o.At.Sub(e.At) > 12*time.Hour {
			when = at.Format("2 Jan 15:04")
		}
		d.Recent = append(d.Recent, recentEvent{e, when, e.At.Format(time.RFC3339)})
	}
	return c.show(w, r, http.StatusOK, "events", "Live events", d)
}
