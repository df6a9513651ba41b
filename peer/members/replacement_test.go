package members

import (
	"testing"

	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/test/testkit"
)

// A machine with an empty disk is recognised by its name. An address proves nothing, and neither
// does a name that is made from an address, or that another member has too.
func TestReplaced(t *testing.T) {
	const (
		old    = `{"name":"a","addrs":["/ip4/127.0.0.1/tcp/9096","/ip4/192.0.2.1/tcp/9096"]}`
		others = `{"name":"b","addrs":["/ip4/127.0.0.1/tcp/9096","/ip4/192.0.2.2/tcp/9096"]}`
		ec2    = `{"name":"ip-192-0-2-1.ec2.internal","addrs":["/ip4/192.0.2.1/tcp/9096"]}`
	)
	node := `"node":"` + testkit.PeerID(t).String() + `"}`
	for _, c := range []struct {
		name, old, fresh string
		want             bool
	}{
		{"same host", old, old, true},
		{"same name", old, `{"name":"a","addrs":["/ip4/192.0.2.9/tcp/9096"]}`, true},
		{"same address", old, `{"name":"x","addrs":["/ip4/192.0.2.1/tcp/9096"]}`, false},
		{"named after the address", ec2, ec2, false},
		{"same node", `{"name":"a","machine":"m",` + node, `{"name":"x","machine":"n",` + node, true},
		{"another port", old, `{"name":"x","addrs":["/ip4/192.0.2.1/tcp/9097"]}`, false},
		{"loopback", old, `{"name":"x","addrs":["/ip4/127.0.0.1/tcp/9096"]}`, false},
		{"common name", `{"name":"b","addrs":[]}`, `{"name":"b","addrs":[]}`, false},
		{"no names", `{"addrs":[]}`, `{"addrs":[]}`, false},
		{"same machine", `{"name":"a","machine":"m","addrs":[]}`, `{"machine":"m","addrs":[]}`, true},
		{"another machine", `{"name":"a","machine":"m","addrs":[]}`,
			`{"name":"a","machine":"n","addrs":[]}`, false},
		{"removed", `{"name":"a","removed":true,"addrs":[]}`, `{"name":"a","addrs":[]}`, false},
		{"garbage", `{`, old, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			record := func(text string) pinset.MemberRecord {
				return pinset.MemberRecord{ID: testkit.PeerID(t), Record: []byte(text)}
			}
			if got := IsReplaced(record(c.old), record(c.fresh),
				[]pinset.MemberRecord{record(others)}); got != c.want {
				t.Errorf("got %t", got)
			}
		})
	}
}
