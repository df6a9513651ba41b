package peer

import "github.com/underlay/underlay/peer/events"

// Events returns the events of the cluster. They belong to the peer.
func (p *Peer) Events() *events.Feed {
	return events.New(events.Options{
		Log: p.consensus, Names: p.Names, Follow: p.status.Follow,
	})
}
