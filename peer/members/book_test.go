package members

import (
	"bufio"
	"io"
	"slices"
	"strings"
	"testing"

	ma "github.com/multiformats/go-multiaddr"

	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/test/testkit"
)

// FuzzRecords checks that a member's record is refused, or reads the same after it is written
// again.
func FuzzRecords(f *testing.F) {
	f.Add([]byte(`{"name":"one","version":"v","addrs":["/ip4/192.0.2.1/tcp/1"],"removed":true}`))
	f.Add(
		[]byte(
			`{"name":"one","version":"v","slot":"a","machine":"1/eu/i-1","addrs":["/ip4/192.0.2.1/tcp/1"]}`))
	f.Add([]byte(`{"addrs":[null]}`))
	f.Add([]byte(`{"addrs":[]}`))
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
		testkit.ReadsAgain(t, "member", raw, member, encoded(t))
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
	old, now := member{ID: testID(t), Removed: true}, member{ID: testID(t)}
	node := Hello{Node: testID(t)}
	p := &Membership{peers: map[string]contact{
		"old": {id: old.ID, hello: node}, "now": {id: now.ID, hello: node},
	}}
	for _, row := range []struct {
		members []member
		want    member
	}{{[]member{old}, old}, {[]member{old, now}, now}, {[]member{now, old}, now}} {
		if got := p.nodeOwners(row.members)[node.Node]; got.ID != row.want.ID {
			t.Errorf("of %v the node belongs to %s, want %s", row.members, got.ID, row.want.ID)
		}
	}
}
