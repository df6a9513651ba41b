package peer

import (
	"context"
	"net"
	"net/http"
	"slices"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/peer/link"
	"github.com/underlay/underlay/peer/pins/spill"
)

// Calls returns the listener and the handler for HTTP requests of the members, this peer included.
// Their server must stop before Close.
func (p *Peer) Calls() (net.Listener, http.Handler) {
	return p.calls, link.FromMembers(http.HandlerFunc(p.serveCall))
}

// serveCall serves a member's request. A joining peer stores content for the others, because their
// writes may need its copy. For everything else it stays unreachable, because it has no state.
func (p *Peer) serveCall(w http.ResponseWriter, r *http.Request) {
	if p.isJoining() && r.URL.Path != spill.Path && link.IsRemote(r) {
		panic(http.ErrAbortHandler)
	}
	p.routes.ServeHTTP(w, r)
}

// isJoining reports whether this peer has yet to receive the log entry that makes it a member.
func (p *Peer) isJoining() bool {
	return !p.consensus.CaughtUp() && !p.consensus.RaftConfig.IsMember(p.ID())
}

// servedMembers lists the members whose HTTP requests this peer accepts. A peer that has stepped
// aside accepts none, so every caller treats it as a dead member at once. A joining peer takes the
// list from the leader that sends its state.
func (p *Peer) servedMembers(ctx context.Context) ([]peer.ID, error) {
	if err := p.stepAsideReason(); err != nil {
		return nil, err
	}
	if p.isJoining() {
		if all := p.members.Contacts.MembersOf(p.consensus.Leader()); slices.Contains(all, p.ID()) {
			return all, nil
		}
	}
	return p.consensus.RaftConfig.Peers(ctx)
}

// Handle adds a route for the requests of members.
func (p *Peer) Handle(pattern string, h http.Handler) { p.routes.Handle(pattern, h) }

// Transport returns a transport for HTTP requests to members. The host of a request's URL is the
// member's ID; see link.Calls.
func (p *Peer) Transport() http.RoundTripper { return p.calls.Transport() }
