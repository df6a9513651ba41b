package console

import (
	"context"
	"slices"
	"time"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus/authz"
)

// recentEvents is how many past events the page of live events shows when it opens.
const recentEvents = 50

// Events reads the changes of the pinset that this peer has recorded.
type Events interface {
	// RecentEvents returns up to limit of the latest changes, the oldest first. It also returns a
	// cursor, which GET /events takes to stream the changes that follow.
	RecentEvents(limit int) (recent []api.Event, since string)
	// EventsBefore calls f with the changes before a time, the latest first, until f returns false.
	EventsBefore(ctx context.Context, until time.Time, f func(api.Event) bool) error
}

// eventsData is the input of the template for live events.
type eventsData struct {
	Recent []api.Event // the recent events, the latest first
	Since  string
	Kinds  []string
}

// IsObject reports whether an event is about an object of a bucket. The page hides such events by
// default.
func (eventsData) IsObject(e api.Event) bool {
	_, ok := bucketNamed(e.Name)
	return ok
}

// ObjectPrefixes returns the comma-separated prefixes by which the page's script recognizes the pin
// names of objects.
func (eventsData) ObjectPrefixes() string {
	return objectPin + "," + authz.PrivatePin + objectPin
}

// eventsPage shows the latest events. The page's script adds new ones.
func (pg *historyPages) eventsPage(c *call) error {
	d := eventsData{Kinds: []string{api.EventPinned, api.EventUnpinned, api.EventStatus,
		api.EventMembership}}
	recent, since := pg.events.RecentEvents(recentEvents)
	d.Recent = slices.Clone(recent)
	d.Since = since
	slices.Reverse(d.Recent)
	return c.show("events", "Live events", d)
}
