package members

import (
	"bufio"
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"

	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/test/fuzztest"
	"github.com/underlay/underlay/test/testkit"
)

// FuzzRecords checks that a member's record is refused, or reads the same after it is written
// again.
func FuzzRecords(f *testing.F) {
	fuzztest.Add(f, []byte(`{"name":"one","version":"v","addrs":["/ip4/192.0.2.1/tcp/1"],"removed":true}`))
	fuzztest.Add(f,
		[]byte(
			`{"name":"one","version":"v","slot":"a","machine":"1/eu/i-1","addrs":["/ip4/192.0.2.1/tcp/1"]}`))
	fuzztest.Add(f, []byte(`{"addrs":[null]}`))
	fuzztest.Add(f, []byte(`{"addrs":[]}`))
	f.Fuzz(func(t *testing.T, raw []byte) {
		member := func(r *bufio.Reader) (member, error) {
			record, err := io.ReadAll(r)
			if err != nil {
				return member{}, err
			}
			m, err := decodeMember(pinset.MemberRecord{Record: record})
			m.Addrs = slices.SortedFunc(slices.Values(m.Addrs), func(a, b ma.Multiaddr) int {
				return strings.Compare(a.String(), b.String())
			})
			return m, err
		}
		testkit.CheckRoundTrip(t, "member", raw, member, encoded(t))
	})
}

func encoded(t *testing.T) func(member) []byte {
	return func(m member) []byte {
		record, err := m.encode()
		if err != nil {
			t.Fatalf("cannot encode a decoded record: %v", err)
		}
		return record
	}
}

// Members compare records byte by byte, so the encoding must match earlier releases.
func TestRecordFormat(t *testing.T) {
	const stored = `{"name":"one","version":"v","slot":"a","machine":"m","secret":"s",` +
		`"removed":true,"addrs":["/ip4/192.0.2.1/tcp/1","/ip4/192.0.2.2/tcp/1"]}`
	for _, want := range []string{stored, `{"name":"","version":"","addrs":null}`} {
		m, err := decodeMember(pinset.MemberRecord{Record: []byte(want)})
		slices.Reverse(m.Addrs)
		if got := string(encoded(t)(m)); got != want || err != nil {
			t.Errorf("got %s, %v, want %s", got, err, want)
		}
	}
}

// Removing a peer's former identity must not exclude the node that it still has.
func TestRemovedMemberYieldsItsNode(t *testing.T) {
	node := testkit.PeerID(t)
	for name, row := range map[string]struct{ recorded, known peer.ID }{
		"the records name the node": {recorded: node},
		"only hellos do, as in 0.4": {known: node},
	} {
		old := member{ID: testkit.PeerID(t), Removed: true, Node: row.recorded}
		now := member{ID: testkit.PeerID(t), Node: row.recorded}
		p := new(Contacts)
		p.storeHello(old.ID, Hello{Node: row.known})
		p.storeHello(now.ID, Hello{Node: row.known})
		if got := p.nodeOwners(map[peer.ID]member{old.ID: old})[node]; got.ID != old.ID {
			t.Errorf("%s: the node belongs to %q, want the removed member", name, got.ID)
		}
		for range 20 { // the order of a map varies
			if got := p.nodeOwners(map[peer.ID]member{old.ID: old, now.ID: now})[node]; got.ID != now.ID {
				t.Fatalf("%s: the node belongs to %q, want the new member", name, got.ID)
			}
		}
	}
}
