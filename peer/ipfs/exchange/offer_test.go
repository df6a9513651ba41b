package exchange

import (
	"bufio"
	"context"
	"errors"
	"io"
	"testing"
	"time"

	blocks "github.com/ipfs/go-block-format"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/test/testkit"
)

// offerUntilStored repeats an offer, because the first ones only open the stream.
func offerUntilStored(t *testing.T, from, at *node, b blocks.Block, to ...peer.ID) {
	t.Helper()
	tick := time.NewTicker(5 * time.Millisecond)
	defer tick.Stop()
	for end := time.Now().Add(time.Minute); time.Now().Before(end); <-tick.C {
		if has, _ := at.store.Has(t.Context(), b.Cid()); has {
			return
		}
		from.Offer(b, to)
	}
	t.Fatal("the offered block was not stored")
}

func TestOffersReachOnlyTheNamedMembers(t *testing.T) {
	nodes := newCluster(t, 3)
	from, named, other := nodes[0], nodes[1], nodes[2]
	from.Admit(named.host.ID(), "named")
	small, large := makeBlocks(2, 4<<10), makeBlocks(1, MaxOffer+1)[0]
	offerUntilStored(t, from, other, small[0]) // without names: all members
	from.Offer(large, nil)
	offerUntilStored(t, from, named, small[1], "named")
	offerUntilStored(t, from, other, makeBlocks(1, 100)[0]) // follows all earlier offers
	for _, b := range []blocks.Block{small[1], large} {
		if has, _ := other.store.Has(t.Context(), b.Cid()); has {
			t.Errorf("a member has a block of %d bytes that was not for it", len(b.RawData()))
		}
	}
}

func TestWrongOfferEndsTheStream(t *testing.T) {
	nodes := newCluster(t, 2)
	right := makeBlocks(2, 100)
	wrong, _ := blocks.NewBlockWithCid(right[1].RawData(), right[0].Cid())
	stream, err := nodes[0].host.NewStream(t.Context(), nodes[1].host.ID(), offerProtocol)
	testkit.Must(t, err)
	out := bufio.NewWriter(stream)
	testkit.Must(t, errors.Join(writeOffer(out, wrong), out.Flush()))
	_ = stream.CloseWrite() // fails if the reset comes first
	if _, err := io.ReadAll(stream); !errors.Is(err, network.ErrReset) {
		t.Errorf("the stream ends with %v, want a reset", err)
	}
	if has, _ := nodes[1].store.Has(t.Context(), wrong.Cid()); has {
		t.Error("the member has stored the wrong block")
	}
}

// A member that refuses the stream of offers still serves requests.
func TestRefusedOffersLeaveRequestsAlone(t *testing.T) {
	nodes := newCluster(t, 2)
	nodes[1].host.RemoveStreamHandler(offerProtocol)
	for _, b := range makeBlocks(20, 100) {
		nodes[0].Offer(b, nil)
		testkit.Must(t, nodes[1].store.Put(t.Context(), b))
		if _, err := nodes[0].MembersOnly().GetBlock(t.Context(), b.Cid()); err != nil {
			t.Fatal(err)
		}
	}
}

// An offered block is synced before any pin asks for that.
func TestOffersAreSyncedAtOnce(t *testing.T) {
	from, at := newNode(t), newNode(t)
	offered := makeBlocks(1, 100)[0]
	synced := make(chan bool, 1)
	at.sync = func(ctx context.Context) error {
		has, err := at.store.Has(ctx, offered.Cid())
		select {
		case synced <- has:
		default:
		}
		return err
	}
	testkit.Connect(t, from.host, at.host)
	from.Admit(at.host.ID(), "")
	at.Admit(from.host.ID(), "")
	// Offers that arrive together are not synced, so the test opens the stream and sends only one.
	_, err := from.members.known[at.host.ID()].route().offers.pipe(t.Context())
	testkit.Must(t, err)
	from.Offer(offered, nil)
	select {
	case has := <-synced:
		if !has {
			t.Error("the sync began before the block was stored")
		}
	case <-time.After(time.Minute):
		t.Error("the offered block was not synced")
	}
}
