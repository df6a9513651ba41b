package exchange

import (
	"bufio"
	"context"
	"encoding/binary"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ipfs/boxo/exchange"
	"github.com/libp2p/go-libp2p/core/network"

	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/sim"
)

func TestBlocksComeFromWhicheverMemberHasThem(t *testing.T) {
	nodes := newCluster(t, 3)
	list := makeBlocks(300, 2000)
	nodes[1].put(t, list[:150]...)
	nodes[2].put(t, list[100:]...)
	session := nodes[0].NewSession(t.Context())
	for _, fetcher := range []exchange.Fetcher{nodes[0], session} {
		found, err := fetcher.GetBlocks(t.Context(), cidsOf(list))
		testkit.Must(t, err)
		got := make(map[string]bool)
		for block := range found {
			if here, err := nodes[0].store.Has(t.Context(), block.Cid()); err != nil || !here {
				t.Errorf("block %s is handed out and not stored: %v", block.Cid(), err)
			}
			got[block.Cid().KeyString()] = true
		}
		if len(got) != len(list) {
			t.Errorf("%d blocks of %d", len(got), len(list))
		}
	}
	if n := nodes[0].bitswap.count(); n > 0 {
		t.Errorf("the wider network was asked %d times", n)
	}
}

func TestWhatNoMemberHasComesFromTheWiderNetwork(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := newSimulatedCluster(t, 3)
		list := makeBlocks(200, 100)
		nodes[1].put(t, list[:50]...)
		nodes[0].bitswap.add(list[50:]...)
		found, err := nodes[0].GetBlocks(t.Context(), cidsOf(list))
		testkit.Must(t, err)
		count := 0
		for range found {
			count++
		}
		if count != len(list) || nodes[0].bitswap.count() != 150 {
			t.Errorf("%d blocks of %d, the wider network was asked for %d", count, len(list),
				nodes[0].bitswap.count())
		}
		if _, took, err := nodes[0].get(t, list[199].Cid()); err != nil || took >= idleTimeout {
			t.Errorf("one that no member has took %s, %v", took, err)
		}
	})
}

func TestStrangersAreNotServed(t *testing.T) {
	server, stranger := newNode(t), newNode(t)
	testkit.Connect(t, stranger.host, server.host)
	stranger.Admit(server.host.ID(), "") // one side alone does not make it a member
	block := makeBlocks(1, 10)[0]
	server.put(t, block)
	ctx, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	if _, err := stranger.GetBlock(ctx, block.Cid()); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("a stranger gets the block: %v", err)
	}
	server.Admit(stranger.host.ID(), "")
	stranger.Admit(server.host.ID(), "") // forget the failure
	if _, _, err := stranger.get(t, block.Cid()); err != nil {
		t.Errorf("a member does not get the block: %v", err)
	}
	server.Expel(stranger.host.ID())
	other := makeBlocks(2, 10)[1]
	server.put(t, other)
	ctx, cancel = context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	if _, err := stranger.GetBlock(ctx, other.Cid()); !errors.Is(err, context.DeadlineExceeded) ||
		server.Admitted(stranger.host.ID()) {
		t.Errorf("what is no member any more gets the block: %v", err)
	}
}

// A member with a wrong reply is ignored, and skipped for a while.
func TestWrongReplies(t *testing.T) {
	answers := map[string][]byte{
		"other content":    append([]byte{replyBlock, 0, 0, 0, 5}, "wrong"...),
		"too large":        binary.BigEndian.AppendUint32([]byte{replyBlock}, 1<<30),
		"nonsense":         {99},
		"more than wanted": {replyAbsent, replyAbsent},
	}
	for name, raw := range answers {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n := newSimulatedFake(t, sim.NewTestNetwork(t), func(s network.Stream) {
					in := bufio.NewReader(s)
					for {
						if _, err := readRequest(in); err != nil {
							return
						}
						_, _ = s.Write(raw)
					}
				})
				list := makeBlocks(2, 10)
				n.bitswap.add(list...)
				for _, want := range list {
					got, took, err := n.get(t, want.Cid())
					if err != nil || string(got.RawData()) != string(want.RawData()) {
						t.Fatalf("got %v, %v", got, err)
					}
					if took > 2*idleTimeout {
						t.Errorf("it took %s", took)
					}
				}
			})
		})
	}
}

// A connection that ends within a block only costs a request to the wider network.
func TestCutInTheMiddle(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newSimulatedFake(t, sim.NewTestNetwork(t), func(s network.Stream) {
			if _, err := readRequest(bufio.NewReader(s)); err != nil {
				return
			}
			_, _ = s.Write([]byte{replyBlock, 0, 0, 1, 0, 'c', 'u', 't'})
			_ = s.Reset()
		})
		list := makeBlocks(40, 256)
		n.bitswap.add(list...)
		found, err := n.GetBlocks(t.Context(), cidsOf(list))
		testkit.Must(t, err)
		began, count := time.Now(), 0
		for range found {
			count++
		}
		if took := time.Since(began); count != len(list) || took > 3*idleTimeout {
			t.Errorf("%d blocks of %d after %s", count, len(list), took)
		}
	})
}

// Many requests wait for a hanging member only once. After its restart it is asked again.
func TestMemberThatHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newSimulatedFake(t, sim.NewTestNetwork(t), hang)
		list := makeBlocks(1000, 256)
		n.bitswap.add(list...)
		began, count := time.Now(), 0
		found, err := n.GetBlocks(t.Context(), cidsOf(list))
		testkit.Must(t, err)
		for range found {
			count++
		}
		if took := time.Since(began); count != len(list) || took > 5*idleTimeout {
			t.Errorf("%d blocks of %d after %s", count, len(list), took)
		}
		if _, took, err := n.get(t, list[0].Cid()); err != nil || took > idleTimeout/2 {
			t.Errorf("it was waited for again: %s, %v", took, err)
		}
		for _, m := range n.members.known {
			if m.routes[0].urgent.usable() {
				t.Error("it counts as usable")
			}
			m.each((*link).clearFailures)
			if !m.routes[0].urgent.usable() {
				t.Error("a new process of it does not count as usable")
			}
		}
	})
}

func TestCancelledRequestsEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newSimulatedFake(t, sim.NewTestNetwork(t), hang)
		ctx, cancel := context.WithCancel(t.Context())
		time.AfterFunc(idleTimeout/6, cancel)
		began := time.Now()
		if _, err := n.GetBlock(ctx, makeBlocks(1, 10)[0].Cid()); !errors.Is(err, context.Canceled) {
			t.Errorf("error is %v", err)
		}
		if took := time.Since(began); took > idleTimeout {
			t.Errorf("it took %s", took)
		}
	})
}

// The open requests of a stream and the streams of a member are limited.
func TestBounds(t *testing.T) {
	asked := make(chan struct{}, 10_000)
	n := newFake(t, func(s network.Stream) {
		in := bufio.NewReader(s)
		for {
			if _, err := readRequest(in); err != nil {
				return
			}
			asked <- struct{}{}
		}
	})
	replies := make(chan callResult, 10_000)
	var l *link
	for _, m := range n.members.known {
		l = m.routes[0].urgent
	}
	ctx, cancel := context.WithTimeout(t.Context(), 3*idleTimeout)
	defer cancel()
	sent := 0
	for ; len(replies) == 0; sent++ { // the member never replies, so a reply is a failure
		l.call(ctx, request{kindGet, makeBlocks(1, 10)[0].Cid()}, replies)
	}
	if most := int(maxInflightBytes / l.size.Load()); sent-1 != most || len(asked) > most {
		t.Errorf("%d requests under way, %d have arrived, %d may be", sent-1, len(asked), most)
	}

	server, member := newNode(t), newHost(t)
	testkit.Connect(t, member, server.host)
	server.Admit(member.ID(), "")
	for i := range maxStreams + 1 {
		s, err := member.NewStream(t.Context(), server.host.ID(), Protocol)
		testkit.Must(t, err)
		defer s.Reset() // an unfinished stream
		w := bufio.NewWriter(s)
		// An error appears in the reply.
		_ = errors.Join(writeRequest(w, request{kindHas, makeBlocks(1, 10)[0].Cid()}), w.Flush())
		_, err = readReply(bufio.NewReader(s), kindHas, false)
		if (err == nil) != (i < maxStreams) {
			t.Errorf("stream %d: %v", i+1, err)
		}
	}
}

func TestCloseEndsWhatRuns(t *testing.T) {
	nodes := newCluster(t, 2)
	block := makeBlocks(1, 10)[0]
	nodes[1].put(t, block)
	if _, _, err := nodes[0].get(t, block.Cid()); err != nil {
		t.Fatal(err)
	}
	for range 2 {
		testkit.Must(t, nodes[0].Close())
	}
	nodes[0].Admit(nodes[1].host.ID(), "")
	if nodes[0].Admitted(nodes[1].host.ID()) {
		t.Error("a closed exchange takes members")
	}
}

// A block that one member has does not wait for another that hangs, even in a bulk fetch.
func TestMemberThatHangsBesideAHealthyOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		net := sim.NewTestNetwork(t)
		n, healthy := newSimulatedFake(t, net, hang), newNodeOn(t, net.TestHost(t))
		n.Admit(healthy.host.ID(), "")
		healthy.Admit(n.host.ID(), "")
		list := makeBlocks(8, 10)
		healthy.put(t, list...)
		began := time.Now()
		for _, want := range list {
			for _, m := range n.members.known { // as after a reply to another request
				m.each((*link).clearFailures)
			}
			if _, err := n.GetBlock(Bulk(t.Context()), want.Cid()); err != nil {
				t.Fatal(err)
			}
		}
		if took := time.Since(began); took > 2*time.Duration(len(list))*idleTimeout {
			t.Errorf("%d blocks took %s", len(list), took)
		}
		if asked := n.bitswap.count(); asked > 0 {
			t.Errorf("the wider network was asked %d times", asked)
		}
	})
}

// A fetch waits for the first member that it asks, so that one must not be a distant edge.
func TestEdgesAreAskedLast(t *testing.T) {
	nodes := newCluster(t, 3)
	client, edge := nodes[0], nodes[1].host.ID()
	client.SetEdge(edge, true)
	for range 50 { // the order of the others is random
		links := client.members.usable(t.Context(), nil)
		if len(links) != 2 || links[1] != client.members.known[edge].link(t.Context()) {
			t.Fatalf("the edge is not the last of %d members", len(links))
		}
	}
}
