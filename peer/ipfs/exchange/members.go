package exchange

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
)

// members are the nodes that are asked and served.
type members struct {
	host           host.Host
	fallbackSource atomic.Pointer[FallbackSource] // nil: there is none
	gateways       atomic.Pointer[gatewayList]
	reuseBuffers   bool         // see Options.ReuseBuffers
	searches       atomic.Int64 // the running searches in the wider network

	mu           sync.Mutex
	fallbackHost host.Host // see Exchange.UseFallbackHost; may be nil
	known        map[peer.ID]member
	edges        map[peer.ID]bool // by node, see SetEdge
	closed       bool
}

// member is a node with its routes, the preferred one first.
type member struct {
	id     peer.ID // ID of its fallback host
	routes []route
}

// route has several links, so that urgent requests do not queue behind the blocks of a large pin.
type route struct{ urgent, bulk, offers *link }

func newRoute(h host.Host, id peer.ID) route {
	return route{
		urgent: newLink(h, id, idleTimeout, Protocol),
		bulk:   newLink(h, id, bulkIdleTimeout, Protocol),
		offers: newLink(h, id, idleTimeout, offerProtocol),
	}
}

// route returns the first route with a connection, or the preferred one.
func (m member) route() route {
	i := slices.IndexFunc(m.routes, func(r route) bool { return r.urgent.connected() })
	return m.routes[max(0, i)]
}

// link returns the link for requests with this context.
func (m member) link(ctx context.Context) *link {
	if optionsOf(ctx).bulk {
		return m.route().bulk
	}
	return m.route().urgent
}

func (m member) each(f func(*link)) {
	for _, r := range m.routes {
		f(r.urgent)
		f(r.urgent.cold)
		f(r.bulk)
		f(r.bulk.cold)
		f(r.offers)
	}
}

// Admitted reports whether a host is a member's node or its fallback host.
func (m *members) Admitted(id peer.ID) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	if _, ok := m.known[id]; ok {
		return true
	}
	for _, other := range m.known {
		if other.id == id {
			return id != ""
		}
	}
	return false
}

// IsDown reports whether a node belongs to a member without a connection to the fallback host.
func (m *members) IsDown(node peer.ID) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	id := m.known[node].id
	return id != "" && m.fallbackHost != nil &&
		m.fallbackHost.Network().Connectedness(id) != network.Connected
}

// Admit marks a node as a member's, with the ID of its fallback host; empty: it has none. The
// exchange asks it for blocks and serves it. The caller has verified the membership. A repeated
// call means that the node has restarted, and clears earlier failures.
func (m *members) Admit(node, id peer.ID) {
	if old := m.replace(node, id); old.id == id {
		old.each((*link).clearFailures)
	} else {
		old.each((*link).close)
	}
}

// SetEdge says whether a node belongs to an edge. Such a node has few blocks and may be far away,
// so it is asked last, and is offered nothing.
func (m *members) SetEdge(node peer.ID, edge bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.edges == nil {
		m.edges = make(map[peer.ID]bool)
	}
	m.edges[node] = edge
}

// replace creates a member unless it is known with this fallback host, and returns the known one.
func (m *members) replace(node, id peer.ID) (old member) {
	m.mu.Lock()
	defer m.mu.Unlock()
	old, ok := m.known[node]
	if m.closed || node == m.host.ID() || ok && old.id == id {
		return old
	}
	fresh := member{id, []route{newRoute(m.host, node)}}
	if m.fallbackHost != nil && id != "" {
		fresh.routes = append(fresh.routes, newRoute(m.fallbackHost, id))
	}
	m.known[node] = fresh
	return old
}

// expel removes a member, closes its links, and returns the ID of its fallback host.
func (m *members) expel(node peer.ID) (id peer.ID) {
	m.mu.Lock()
	old := m.known[node]
	delete(m.known, node)
	m.mu.Unlock()
	old.each((*link).close)
	return old.id
}

// usable lists the links for a request, the preferred one first, and those to edges last.
func (m *members) usable(ctx context.Context, preferred *link) []*link {
	m.mu.Lock()
	defer m.mu.Unlock()
	out := make([]*link, 0, len(m.known))
	var edges []*link
	for node, other := range m.known { // random map order spreads the load
		switch l := other.link(ctx); {
		case !l.usable():
		case m.edges[node]:
			edges = append(edges, l)
		default:
			out = append(out, l)
		}
	}
	out = append(out, edges...)
	if i := slices.Index(out, preferred); i > 0 {
		out[0], out[i] = out[i], out[0]
	}
	return out
}

// Reachable counts the members, without edges, that a bulk fetch would ask now. A member whose
// node was replaced counts once, although its fallback host serves the routes to both nodes.
func (m *members) Reachable() int {
	m.mu.Lock()
	defer m.mu.Unlock()
	reached := make(map[peer.ID]bool)
	for node, other := range m.known {
		if !m.edges[node] && other.route().bulk.usable() {
			reached[cmp.Or(other.id, node)] = true
		}
	}
	return len(reached)
}

// nodeOf returns the node of a link's member, or "" if that was expelled.
func (m *members) nodeOf(l *link) peer.ID {
	m.mu.Lock()
	defer m.mu.Unlock()
	for node, other := range m.known {
		if l.member == node || l.member == other.id {
			return node
		}
	}
	return ""
}

// toEdge reports whether a link leads to an edge.
func (m *members) toEdge(l *link) bool {
	node := m.nodeOf(l)
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.edges[node]
}

// slow reports whether a member has become too slow since a time, or has only just done so and is
// still skipped.
func (m *members) slow(ctx context.Context, since time.Time) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, other := range m.known {
		l := other.link(ctx)
		began := time.Unix(0, l.slowSince.Load())
		if began.After(since) || l.isSlow() && time.Since(began) < bulkIdleTimeout {
			return true
		}
	}
	return false
}

func (m *members) close() {
	m.mu.Lock()
	m.closed = true
	known := m.known
	m.known = nil
	m.mu.Unlock()
	for _, old := range known {
		old.each((*link).close)
	}
}
