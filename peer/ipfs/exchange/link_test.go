package exchange

import (
	"bufio"
	"encoding/binary"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/libp2p/go-libp2p/core/network"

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
	l := here.known[there.host.ID()].route().prompt
	if err := here.host.Network().ClosePeer(there.host.ID()); err != nil {
		t.Fatal(err)
	}
	testkit.Eventually(t, time.Minute, "the stream fails", func() bool { return l.current() == nil })
	connect(t, here.host, there.host)
	if !l.usable() {
		t.Error("the member is skipped because of its earlier connection")
	}
}

// Two members share a line of 1 Mbit/s, so a block of 1 MiB takes 16 seconds.
func TestLargeBlockArrivesOverASlowLine(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		block := makeBlocks(1, 1<<20)[0]
		n := newSimulatedFake(t, sim.NewTestNetwork(t), func(s network.Stream) {
			_, err := readRequest(bufio.NewReader(s))
			raw := append(binary.BigEndian.AppendUint32([]byte{answerBlock}, 1<<20), block.RawData()...)
			for part := range slices.Chunk(raw, 8<<10) {
				if err == nil {
					<-time.After(time.Second / 8)
					_, err = s.Write(part)
				}
			}
		})
		if _, _, err := n.get(t, block.Cid()); err != nil {
			t.Error(err)
		}
	})
}
