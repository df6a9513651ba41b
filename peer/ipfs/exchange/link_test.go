package exchange

import (
	"bufio"
	"context"
	"encoding/binary"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/libp2p/go-libp2p/core/network"

	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/sim"
)

func TestMemberIsAskedAtOnceOnANewConnection(t *testing.T) {
	nodes, block := newCluster(t, 2), makeBlocks(1, 100)[0]
	here, there := nodes[0], nodes[1]
	there.put(t, block)
	if _, _, err := here.get(t, block.Cid()); err != nil {
		t.Fatal(err)
	}
	l := here.known[there.host.ID()].route().urgent
	testkit.Must(t, here.host.Network().ClosePeer(there.host.ID()))
	testkit.Eventually(t, time.Minute, "the stream fails", func() bool { return l.current() == nil })
	testkit.Connect(t, here.host, there.host)
	if !l.usable() {
		t.Error("the member is skipped because of its earlier connection")
	}
}

// Two members share a line of 1 Mbit/s, so a block of 1 MiB takes 16 seconds. A lost packet stalls
// it while the queue drains. The block is sent only once.
func TestLargeBlockArrivesOverASlowLine(t *testing.T) {
	for _, stall := range []time.Duration{0, 8 * time.Second} {
		synctest.Test(t, func(t *testing.T) {
			block := makeBlocks(1, 1<<20)[0]
			raw := append(binary.BigEndian.AppendUint32([]byte{replyBlock}, 1<<20), block.RawData()...)
			n := newSimulatedFake(t, sim.NewTestNetwork(t), func(s network.Stream) {
				_, err := readRequest(bufio.NewReader(s))
				for i, part := range slices.Collect(slices.Chunk(raw, 64<<10)) {
					gap := time.Second
					if i == 8 {
						gap += stall
					}
					if err == nil && syncs.Sleep(t.Context(), gap) {
						_, err = s.Write(part)
					}
				}
			})
			ctx, cancel := context.WithTimeout(Bulk(t.Context()), time.Minute)
			defer cancel()
			if _, err := n.GetBlock(ctx, block.Cid()); err != nil {
				t.Errorf("with a stall of %s: %v", stall, err)
			}
		})
	}
}
