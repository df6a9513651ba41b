package ipns

import (
	"bytes"
	"context"
	"crypto/rand"
	"log/slog"
	"testing"
	"time"

	"github.com/ipfs/boxo/ipns"
	"github.com/ipfs/boxo/path"
	"github.com/ipfs/kubo/core"
	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/internal/seal"
	"github.com/underlay/underlay/peer/shared/keys"
	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/ipfstest"
	"github.com/underlay/underlay/test/testkit/lone"
)

// maxWait bounds waits. It is long enough for a loaded machine.
const maxWait = 20 * time.Second

// shared is the replicated state, and its keys.
type shared struct {
	records.LeasedState
	keys *keys.Keys
	now  func() time.Time // by the clocks of all members
}

func newState(t testing.TB) shared {
	t.Helper()
	values := lone.Open(t, t.TempDir())
	sealer, err := seal.New(bytes.Repeat([]byte{7}, 32))
	testkit.Must(t, err)
	return shared{values, keys.New(values, sealer), time.Now}
}

// newNames opens the names on a peer with a real node that is offline.
func newNames(t testing.TB, s shared) *Service {
	t.Helper()
	return namesOn(t, s, ipfstest.New(t))
}

func namesOn(t testing.TB, s shared, node *core.IpfsNode) *Service {
	t.Helper()
	n, err := New(Options{
		Node: node, Values: s.LeasedState, Keys: s.keys, Now: s.now, Leads: always,
		Logger:  slog.New(slog.DiscardHandler),
		Nodes:   func(context.Context) []peer.ID { return nil },
		OnError: func(_ context.Context, err error) error { return err },
	})
	testkit.Must(t, err)
	t.Cleanup(func() { _ = n.Close() }) // it never fails
	return n
}

func newKey(t testing.TB) (crypto.PrivKey, ipns.Name) {
	t.Helper()
	key, _, err := crypto.GenerateEd25519Key(rand.Reader)
	testkit.Must(t, err)
	id, err := peer.IDFromPrivateKey(key)
	testkit.Must(t, err)
	return key, ipns.NameFromPeer(id)
}

// newPath returns a path to content that depends on the name.
func newPath(t testing.TB, name string) path.Path {
	t.Helper()
	root, _, _ := testkit.Tree(t, name)
	return path.FromCid(root.Cid())
}

func pathOf(t testing.TB, name ipns.Name, below ...string) path.Path {
	t.Helper()
	p, err := path.Join(name.AsPath(), below...)
	testkit.Must(t, err)
	return p
}

// record returns the cluster's record of a name. It must exist.
func (s shared) record(t testing.TB, name ipns.Name) *ipns.Record {
	t.Helper()
	value, err := s.Value(t.Context(), publishedPrefix+name.String())
	if err != nil {
		t.Fatalf("read the record of %s: %v", name, err)
	}
	rec, err := ipns.UnmarshalRecord(value.Data)
	testkit.Must(t, err)
	return rec
}

func sequence(t testing.TB, rec *ipns.Record) uint64 {
	t.Helper()
	n, err := rec.Sequence()
	testkit.Must(t, err)
	return n
}

func validity(t testing.TB, rec *ipns.Record) time.Time {
	t.Helper()
	end, err := rec.Validity()
	testkit.Must(t, err)
	return end
}
