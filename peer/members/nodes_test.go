package members

import (
	"testing"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
)

// If a node has public addresses, only those are returned.
func TestPreferPublic(t *testing.T) {
	all := func(texts ...string) (addrs []clusterapi.Multiaddr) {
		for _, s := range texts {
			a, err := clusterapi.NewMultiaddr(s)
			if err != nil {
				t.Fatal(err)
			}
			addrs = append(addrs, a)
		}
		return addrs
	}
	const public, local, private = "/ip4/8.8.8.8/tcp/1", "/ip4/127.0.0.1/tcp/1", "/ip4/10.0.0.1/tcp/1"
	for _, c := range []struct{ have, want []clusterapi.Multiaddr }{
		{all(local, public, private), all(public)}, {all(local, private), all(local, private)},
		{nil, nil},
	} {
		got := preferPublic(c.have)
		if len(got) != len(c.want) || len(got) > 0 && got[0].String() != c.want[0].String() {
			t.Errorf("of %v: %v, want %v", c.have, got, c.want)
		}
	}
}
