package members

import (
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus/capability"
)

// Only peers of release 0.4 and earlier need this file. Delete it with the support for 0.4.

// noticeTime is how long the first greetings of a rejected process get a short reply instead of the
// error. Releases up to 0.4 log a failed greeting only if the one before it has succeeded.
const noticeTime = 2 * time.Second

// replyToRejected returns the reply to the greeting of a rejected peer, see noticeTime.
func (p *Membership) replyToRejected(id peer.ID, reason error) (Hello, error) {
	var firstCall time.Time
	p.contacts.update(id, func(c *contact) {
		if c.rejection.firstCall.IsZero() {
			c.rejection.firstCall = time.Now()
		}
		firstCall = c.rejection.firstCall
	})
	if time.Since(firstCall) > noticeTime {
		return Hello{}, reason
	}
	// HasState keeps the other peer from founding a cluster with this one.
	return Hello{Name: p.o.Name, Version: p.o.Version, Process: p.life.Process,
		Node: p.o.Node.Identity, HasState: true, Time: time.Now()}, nil
}

// capabilityOf returns the capability of one process of the contact. Releases up to 0.4 omit it
// from a Life, so it is unknown until that process has sent a greeting.
func (c contact) capabilityOf(life Life) (_ capability.Number, known bool) {
	switch {
	case life.Capability != capability.Unknown:
		return life.Capability, true
	case life.Process == c.rejection.process:
		return capability.Unknown, true
	}
	return c.capability(), life.Process == c.Process
}
