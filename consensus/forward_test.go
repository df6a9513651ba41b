package consensus

import (
	"errors"
	"strings"
	"testing"

	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/internal/httperr"
	"github.com/underlay/underlay/test/fuzztest"
	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/pintest"
)

// A caller on another member must tell the refusals apart.
func TestRefusalsKeepTheirKind(t *testing.T) {
	tc := startCluster(t, 3, func(o *Options) { o.Heartbeat = steadyHeartbeat })
	leader, followers := tc.leader()
	ctx, from, other := limit(t), followers[0], followers[1].id
	entry := func(seq uint64) forwardedEntry {
		return forwardedEntry{Entry: pinset.EncodeEntry(pinset.ClientID{1}, seq,
			encodeCall(t, pinset.PinOp(pintest.Plain(1))))}
	}
	_, proposing := from.methods.propose.Call(ctx, other, entry(1))
	_, reading := from.methods.readIndex.Call(ctx, other, from.raft.CurrentTerm())
	_, adding := from.methods.changeMember.Call(ctx, other, memberChange{ID: pintest.Peer(1).String()})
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
	if hasSpace, err := from.methods.canLead.Call(ctx, other, struct{}{}); !hasSpace {
		t.Errorf("a follower has no room: %v", err)
	}
	for _, remove := range []bool{false, true} {
		err := from.changeMember(ctx, memberChange{ID: pintest.Peer(1).String(), Remove: remove})
		if err != nil || leader.RaftConfig.IsMember(pintest.Peer(1)) == remove {
			t.Errorf("a change of the members with remove=%t had no effect: %v", remove, err)
		}
	}
}

// FuzzForwarded checks that a message is refused, or reads the same after it is written again.
func FuzzForwarded(f *testing.F) {
	fuzztest.Add(f, forwardedCodec().Append(nil, forwardedEntry{[]byte("entry"), []string{"a", ""}}))
	fuzztest.Add(f, proposalCodec().Append(nil, proposal{300, []byte{1}, true}))
	f.Fuzz(func(t *testing.T, raw []byte) {
		testkit.CheckCodecRoundTrip(t, "entry", raw, forwardedCodec())
		testkit.CheckCodecRoundTrip(t, "proposal", raw, proposalCodec())
		testkit.CheckCodecRoundTrip(t, "read index", raw, readIndexCodec())
	})
}
