package link

import (
	"context"
	"net/http"
	"testing"

	"github.com/libp2p/go-libp2p/core/metrics"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/protocol"

	"github.com/underlay/underlay/test/testkit"
)

// rigMember implements Members for calls to one member.
type rigMember struct {
	*Calls
	*http.ServeMux
}

func (m rigMember) ID() peer.ID { return m.host.ID() }

func (rigMember) MemberNames(context.Context) (map[peer.ID]string, error) { return nil, nil }

// Both members list the calls of IPFS Cluster's API separately, and no byte counts twice.
func TestClusterTrafficIsListedSeparately(t *testing.T) {
	t.Parallel() // the counters are updated once a second
	const size, total, cluster = 10_000, 1_000_000, "/cluster"
	routes := http.NewServeMux()
	r := newCallRig(t, true, routes)
	method := func(m Members, path string) *Method[struct{}, []byte] {
		return NewMethod(m, path, 0,
			func(context.Context, struct{}) ([]byte, error) { return make([]byte, size), nil })
	}
	here, there := rigMember{r.from, http.NewServeMux()}, rigMember{r.to, routes}
	method(there, "/other")
	method(r.to.ForClusterRPC(there), "/id")
	traffic := func(c *Calls) map[protocol.ID]metrics.Stats {
		all := map[protocol.ID]metrics.Stats{callProtocol: {TotalIn: total, TotalOut: total}}
		c.MoveClusterTraffic(all, cluster)
		return all
	}
	if _, listed := traffic(r.from)[cluster]; !listed {
		t.Error("the protocol is not listed before its first call")
	}
	for _, q := range []*Method[struct{}, []byte]{method(here, "/other"),
		method(r.from.ForClusterRPC(here), "/id")} {
		if _, err := q.Call(t.Context(), there.ID(), struct{}{}); err != nil {
			t.Fatal(err)
		}
	}
	testkit.Await(t, "both members count the answer", func() bool {
		return traffic(r.from)[cluster].TotalIn >= size && traffic(r.to)[cluster].TotalOut >= size &&
			traffic(r.from)[cluster].TotalOut > 0 && traffic(r.to)[cluster].TotalIn > 0
	})
	for _, c := range []*Calls{r.from, r.to} {
		all := traffic(c)
		own, rest := all[cluster], all[callProtocol]
		if min(own.TotalIn, own.TotalOut) == 0 || own.TotalIn+own.TotalOut > 2*size ||
			own.TotalIn+rest.TotalIn != total || own.TotalOut+rest.TotalOut != total {
			t.Errorf("traffic after one call of each kind: %+v", all)
		}
	}
}
