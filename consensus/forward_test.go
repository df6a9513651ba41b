package consensus

import (
	"errors"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	rpc "github.com/libp2p/go-libp2p-gorpc"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/protocol"

	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/internal/httperr"
	"github.com/underlay/underlay/test/testkit"
)

// wire is the one protocol for calls that the members of a test serve.
type wire protocol.ID

func onBothWires(t *testing.T, test func(*testing.T, wire)) {
	t.Run("kept streams", func(t *testing.T) { test(t, forwardProtocol) })
	t.Run("release 0.4", func(t *testing.T) { test(t, oldProtocol) })
}

// wireHost serves calls on one wire only, and counts their streams.
type wireHost struct {
	host.Host
	wire    wire
	streams atomic.Int64
}

// SetStreamHandler implements host.Host.
func (h *wireHost) SetStreamHandler(id protocol.ID, handle network.StreamHandler) {
	switch {
	case wire(id) == h.wire:
		h.Host.SetStreamHandler(id, func(s network.Stream) {
			h.streams.Add(1)
			handle(s)
		})
	case id != forwardProtocol && id != oldProtocol:
		h.Host.SetStreamHandler(id, handle)
	}
}

// startCluster starts three members on this wire.
func (w wire) startCluster(t testing.TB, tune func(*Options)) *testCluster {
	t.Helper()
	hosts := testHosts(t, 3)
	for i, h := range hosts {
		hosts[i] = &wireHost{Host: h, wire: w}
	}
	return startClusterOn(t, hosts, tune)
}

// A caller on another member must tell the refusals apart.
func TestRefusalsKeepTheirKind(t *testing.T) { onBothWires(t, testRefusalsKeepTheirKind) }

func testRefusalsKeepTheirKind(t *testing.T, over wire) {
	tc := over.startCluster(t, func(o *Options) { o.Heartbeat = steadyHeartbeat })
	leader, followers := tc.leader()
	ctx, from, other := limit(t), followers[0], followers[1].id
	entry := func(seq uint64) forwarded {
		return forwarded{Entry: pinset.EncodeEntry(pinset.ClientID{1}, seq,
			encodeCall(t, pinset.PinOp(plainPin(1))))}
	}
	_, proposing := from.methods.propose.Call(ctx, other, entry(1))
	_, reading := from.methods.readIndex.Call(ctx, other, from.raft.CurrentTerm())
	_, adding := from.methods.changeMember.Call(ctx, other, memberChange{ID: testPeer(1).String()})
	for i, err := range []error{proposing, reading, adding} {
		if httperr.CodeOf(err) != httperr.NoLeader {
			t.Errorf("call %d to a follower: %+v", i, httperr.Pack(err))
		}
	}
	if err := from.changeMember(ctx, memberChange{ID: "nonsense"}); !errors.Is(err, ErrInvalid) ||
		!strings.Contains(err.Error(), `peer ID "nonsense"`) {
		t.Errorf("an invalid member: %v", err)
	}
	for _, seq := range []uint64{10 * pinset.ClientWindow, 1} {
		done, err := from.methods.propose.Call(ctx, leader.id, entry(seq))
		if err != nil || done.forgotten != (seq == 1) {
			t.Errorf("entry %d: %+v, %v", seq, done, err)
		}
	}
	index, err := from.methods.readIndex.Call(ctx, leader.id, from.raft.CurrentTerm())
	if want := (readIndex{leader.Applied(), leader.raft.CurrentTerm()}); index != want {
		t.Errorf("the read index is %+v, %v, want %+v", index, err, want)
	}
	if room, err := from.methods.canLead.Call(ctx, other, struct{}{}); !room {
		t.Errorf("a follower has no room: %v", err)
	}
	for _, remove := range []bool{false, true} {
		err := from.changeMember(ctx, memberChange{ID: testPeer(1).String(), Remove: remove})
		if err != nil || leader.IsMember(testPeer(1)) == remove {
			t.Errorf("a change of the members with remove=%t had no effect: %v", remove, err)
		}
	}
}

// The leader may come back with the other release. Its followers keep running.
func TestLeaderChangesItsRelease(t *testing.T) {
	tc := wire(forwardProtocol).startCluster(t, nil)
	for i, next := range []wire{oldProtocol, forwardProtocol} {
		restarted, others := tc.leader()
		restarted.stop()
		restarted.opts.Host.(*wireHost).wire = next
		restarted.start()
		for _, m := range others {
			eventually(t, func() bool {
				_, err := m.methods.position.Call(limit(t), restarted.id, struct{}{})
				return err == nil
			})
			mustCommit(t, m, pinset.PinOp(plainPin(i)))
		}
	}
}

// A member of 0.4 has its own types for the messages.
func TestCallsOfTheOldRelease(t *testing.T) {
	tc := startCluster(t, 3, func(o *Options) { o.Heartbeat = steadyHeartbeat })
	leader, followers := tc.leader()
	client := rpc.NewClient(followers[0].opts.Host, "/underlay/consensus/1")
	in := struct{ Entry []byte }{
		pinset.EncodeEntry(pinset.ClientID{1}, 1, encodeCall(t, pinset.PinOp(plainPin(1))))}
	var proposed struct {
		Code   int
		Index  uint64
		Packed []byte
	}
	err := client.CallContext(limit(t), leader.id, "Consensus", "ProposeFor", in, &proposed)
	if errs, _ := pinset.UnpackResults(proposed.Packed, 1); err != nil || proposed.Code != 0 ||
		!slices.Equal(errs, []error{nil}) {
		t.Errorf("%+v, %v", proposed, err)
	}
	var read struct {
		Code        int
		Index, Term uint64
	}
	err = client.CallContext(limit(t), leader.id, "Consensus", "ReadIndex", struct{}{}, &read)
	if err != nil || read.Code != 0 || read.Index != proposed.Index || read.Term == 0 {
		t.Errorf("%+v, %v", read, err)
	}
}

// FuzzForwarded checks that a message is refused, or reads the same after it is written again.
func FuzzForwarded(f *testing.F) {
	f.Add(forwardedCodec().Append(nil, forwarded{[]byte("entry"), []string{"a", ""}}))
	f.Add(proposalCodec().Append(nil, proposal{300, []byte{1}, true}))
	f.Fuzz(func(t *testing.T, raw []byte) {
		testkit.DecodesAgain(t, "entry", raw, forwardedCodec())
		testkit.DecodesAgain(t, "proposal", raw, proposalCodec())
		testkit.DecodesAgain(t, "read index", raw, readIndexCodec())
	})
}

// BenchmarkWire compares the two wires for a follower's commits and barriers, one at a time. The
// figures include the work of all three members.
func BenchmarkWire(b *testing.B) {
	for name, over := range map[string]wire{"kept": forwardProtocol, "gorpc": oldProtocol} {
		b.Run(name, func(b *testing.B) {
			leader, followers := over.startCluster(b, func(o *Options) {
				o.Heartbeat = steadyHeartbeat
			}).leader()
			streams, pins := &leader.opts.Host.(*wireHost).streams, 0
			measure := func(name string, work func() error) {
				b.Run(name, func(b *testing.B) {
					b.ReportAllocs()
					before := streams.Load()
					for b.Loop() {
						if err := work(); err != nil {
							b.Fatal(err)
						}
					}
					b.ReportMetric(float64(streams.Load()-before)/float64(b.N), "streams/op")
				})
			}
			ctx := AsOperator(b.Context())
			measure("commit", func() error {
				pins++
				_, err := followers[0].CommitOnLeader(ctx, pinset.PinOp(plainPin(pins)))
				return err
			})
			measure("barrier", func() error { return followers[0].Barrier(ctx) })
		})
	}
}
