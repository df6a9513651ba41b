// Package pintest has helpers for the tests of consensus and its packages: pins, a logger, and a
// check for leaked goroutines.
package pintest

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"testing"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/multiformats/go-multihash"
	"go.uber.org/goleak"

	"github.com/underlay/underlay/peer/pins/backup"
)

func hash(s string) multihash.Multihash {
	h, err := multihash.Sum([]byte(s), multihash.SHA2_256, -1)
	if err != nil {
		panic(err)
	}
	return h
}

// Cid returns the n-th CID.
func Cid(n int) clusterapi.Cid {
	return clusterapi.NewCid(cid.NewCidV1(cid.Raw, hash(fmt.Sprintf("block %d", n))))
}

// Peer returns the n-th peer ID.
func Peer(n int) peer.ID { return peer.ID(hash(fmt.Sprintf("peer %d", n))) }

func mustOrigin(t testing.TB, s string) clusterapi.Multiaddr {
	t.Helper()
	a, err := clusterapi.NewMultiaddr(s)
	if err != nil {
		t.Fatal(err)
	}
	return a
}

// Full returns a pin in which every field has a value other than its zero value.
func Full(t testing.TB) clusterapi.Pin {
	ref := Cid(1001)
	return clusterapi.Pin{
		PinOptions: clusterapi.PinOptions{
			ReplicationFactorMin: 2,
			ReplicationFactorMax: 3,
			Name:                 "a näme",
			Mode:                 clusterapi.PinModeDirect,
			ShardSize:            77,
			UserAllocations:      []peer.ID{Peer(3), Peer(1)},
			ExpireAt:             time.Unix(2_000_000_000, 0).UTC(),
			Metadata:             map[string]string{"k": "v", "": "empty", "z": ""},
			PinUpdate:            Cid(1002),
			Origins: []clusterapi.Multiaddr{mustOrigin(t, "/ip4/1.2.3.4/tcp/4001/p2p/"+
				Peer(9).String())},
		},
		Cid:         Cid(1000),
		Type:        clusterapi.MetaType,
		Allocations: []peer.ID{Peer(2), Peer(1)},
		MaxDepth:    0,
		Reference:   &ref,
		Timestamp:   time.Unix(1_700_000_000, 0).UTC(),
	}
}

// Plain returns a pin with few fields. If a neighbour in the log leaked into one of the others, a
// comparison would show it.
func Plain(n int) clusterapi.Pin {
	p := clusterapi.PinWithOpts(Cid(n),
		clusterapi.PinOptions{ReplicationFactorMin: -1, ReplicationFactorMax: -1})
	p.Timestamp = time.Unix(1_700_000_000, 0).UTC()
	return p
}

// Logger returns a logger that is silent unless TEST_LOG is set.
func Logger() *slog.Logger {
	level := slog.LevelError + 4
	if os.Getenv("TEST_LOG") != "" {
		level = slog.LevelDebug
	}
	return slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: level}))
}

// VerifyNoLeaks runs the tests of a package and fails if they leave goroutines behind, except the
// ones listed in but.
func VerifyNoLeaks(m *testing.M, but ...goleak.Option) {
	goleak.VerifyTestMain(m, append(but,
		// Imported packages start these with the program.
		goleak.IgnoreTopFunction("github.com/ipfs/go-log/writer.(*MirrorWriter).logRoutine"),
		goleak.IgnoreTopFunction("go.opencensus.io/stats/view.(*worker).start"),
	)...)
}

// Lister is a pinset.
type Lister interface {
	List(context.Context, chan<- clusterapi.Pin) error
}

// List returns all pins, in the order of the pinset.
func List(t testing.TB, s Lister) []clusterapi.Pin {
	t.Helper()
	out := make(chan clusterapi.Pin)
	errs := make(chan error, 1)
	go func() { errs <- s.List(t.Context(), out) }()
	var pins []clusterapi.Pin
	for p := range out {
		pins = append(pins, p)
	}
	if err := <-errs; err != nil {
		t.Fatal(err)
	}
	return pins
}

// Unowned returns pins as a backup without owners has them.
func Unowned(pins ...clusterapi.Pin) []backup.Pin {
	all := make([]backup.Pin, len(pins))
	for i, p := range pins {
		all[i].Pin = p
	}
	return all
}
