package member

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/test/proxytest"
)

// memoryAgreement is one peer's view of the record.
type memoryAgreement struct {
	nominees   []peer.ID
	agreed     peer.ID
	leaderless bool
}

func (m *memoryAgreement) Agreed(ctx context.Context) (peer.ID, uint64, error) {
	if m.leaderless && !consensus.IsStale(ctx) {
		return "", 0, consensus.ErrNoLeader
	}
	return m.agreed, 1, nil
}

func (m *memoryAgreement) Nominees(context.Context) ([]peer.ID, error) { return m.nominees, nil }

func (m *memoryAgreement) Agree(_ context.Context, id peer.ID, _ uint64) error {
	m.agreed = id
	return nil
}

// cutMember is a member without a link to another one.
type cutMember struct {
	proxytest.Member
	from peer.ID
}

func (m cutMember) Transport() http.RoundTripper { return m }

func (m cutMember) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.URL.Host == m.from.String() {
		return nil, errors.New("no route")
	}
	return m.Member.Transport().RoundTrip(r)
}

func TestRoutesToTheAgreedMember(t *testing.T) {
	const here, agreed, refused = "here", "agreed", "refused"
	for name, c := range map[string]struct {
		cut, down, leaderless, edge bool
		prefer, require             string
	}{
		"reachable":              {prefer: agreed, require: agreed},
		"behind another member":  {cut: true, prefer: agreed, require: agreed},
		"down":                   {down: true, prefer: here, require: here},
		"down, on an edge":       {down: true, edge: true, prefer: "third", require: "third"},
		"without a leader":       {leaderless: true, prefer: here, require: agreed},
		"down, without a leader": {down: true, leaderless: true, prefer: here, require: refused},
	} {
		t.Run(name, func(t *testing.T) {
			network := proxytest.NewNetwork()
			there, _ := joinNamed(t, network, agreed, "")
			third, _ := joinNamed(t, network, "third", "")
			var cut peer.ID
			if c.cut {
				cut = there.ID()
			}
			if c.down {
				network.SetAddr(there, "")
			}
			self, peers := joinNamed(t, network, here, cut)
			nominees := []peer.ID{self.ID()}
			if c.edge {
				nominees = []peer.ID{there.ID(), third.ID()}
			}
			a := AgreedRouter{peers, &memoryAgreement{nominees, there.ID(), c.leaderless}}
			servedBy := func(serve http.HandlerFunc) string {
				w := httptest.NewRecorder()
				serve(w, httptest.NewRequest(http.MethodPost, "/api/v0/id", nil))
				if w.Code == http.StatusServiceUnavailable {
					return refused
				}
				return w.Body.String()
			}
			if p, r := servedBy(a.Prefer), servedBy(a.Require); p != c.prefer || r != c.require {
				t.Errorf("Prefer: %s, Require: %s; want %s and %s", p, r, c.prefer, c.require)
			}
		})
	}
}

// joinNamed adds a member that responds with its name, and has no link to the member cut.
func joinNamed(t *testing.T, network *proxytest.Network, name string,
	cut peer.ID) (proxytest.Member, *Router) {
	m, l := network.Join(t, name), proxytest.Listen(t)
	h := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.Write([]byte(name)) })
	a := NewRouter(cutMember{m, cut}, h, h, slog.New(slog.DiscardHandler))
	proxytest.Serve(t, l, a, time.Second)
	network.SetAddr(m, l.Addr().String())
	return m, a
}
