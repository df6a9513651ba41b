package consensus

import (
	"context"
	"encoding/binary"
	"errors"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/internal/httperr"
	"github.com/underlay/underlay/internal/kept"
)

// This file lists the calls that members make to each other besides those of raft. They travel on
// libp2p streams that stay open, see package kept. The names and the messages are a protocol
// between releases.

const forwardProtocol = "/underlay/consensus/2"

// After these refusals nothing was changed, and the caller retries with the next leader. A caller
// on another member recognizes them by their httperr code.
var (
	errNotLeader = httperr.WithCode(httperr.NoLeader, errors.New("this peer does not lead"))
	errStopping  = httperr.WithCode(httperr.NoLeader, ErrClosed)
)

// invalid gives err the code httperr.Invalid, which tells the caller that a retry cannot succeed.
func invalid(err error) error { return httperr.WithCode(httperr.Invalid, err) }

// methods are the calls of one member to another.
type methods struct {
	endpoint *kept.Endpoint

	// These methods are called on the leader.
	propose      *kept.Method[forwarded, proposal]
	readIndex    *kept.Method[uint64, readIndex] // takes the caller's term
	changeMember *kept.Method[memberChange, struct{}]
	leases       *kept.Method[[]peer.ID, []time.Duration]
	moveLead     *kept.Method[peer.ID, uint64] // returns the term in which that member leads

	// These methods are called on any member.
	position *kept.Method[struct{}, logPosition]
	canLead  *kept.Method[struct{}, bool]     // see Unfit
	confirm  *kept.Method[uint64, struct{}]   // waits until the member has applied an entry
	expect   *kept.Method[struct{}, struct{}] // announces a change of a published name
}

// serveMembers sets c.methods, and starts to serve the other members. stopCalls stops serving them.
func (c *Consensus) serveMembers() {
	e, empty := kept.NewEndpoint(context.Background(), c.host, forwardProtocol), kept.Empty()
	c.methods = methods{
		endpoint: e,
		propose: kept.NewMethod(e, "propose", forwardedCodec(), proposalCodec(),
			c.proposer.appendForwarded),
		readIndex: kept.NewMethod(e, "read index", termCodec(), readIndexCodec(),
			c.reads.readIndexAsLeader),
		changeMember: kept.NewMethod(e, "change member", kept.JSON[memberChange](), empty,
			func(_ context.Context, _ peer.ID, change memberChange) (struct{}, error) {
				return struct{}{}, c.changeMemberAsLeader(change)
			}),
		leases: kept.NewMethod(e, "leases", kept.JSON[[]peer.ID](), kept.JSON[[]time.Duration](),
			c.reads.leasesAsLeader),
		moveLead: kept.NewMethod(e, "move lead", kept.JSON[peer.ID](), kept.JSON[uint64](),
			c.Leadership.moveLeadAsLeader),
		position: kept.NewMethod(e, "position", empty, kept.JSON[logPosition](), c.ownPosition),
		canLead: kept.NewMethod(e, "has room", empty, kept.JSON[bool](),
			func(context.Context, peer.ID, struct{}) (bool, error) {
				return c.Leadership.Unfit() == "", nil
			}),
		confirm: kept.NewMethod(e, "confirm", kept.JSON[uint64](), empty,
			func(ctx context.Context, _ peer.ID, index uint64) (struct{}, error) {
				return struct{}{}, c.confirmEntry(ctx, index)
			}),
		expect: kept.NewMethod(e, "expect", empty, empty,
			func(context.Context, peer.ID, struct{}) (struct{}, error) {
				c.lease.Expect()
				return struct{}{}, nil
			}),
	}
	e.Listen()
}

// callMember calls a method on a member, which may be this peer. It gives up a call to another
// member when stop closes, such as at a change of the leader.
func callMember[Q, A any](ctx context.Context, self peer.ID, method *kept.Method[Q, A],
	member peer.ID, stop <-chan struct{}, in Q) (A, error) {
	if member == self {
		return method.Call(ctx, member, in)
	}
	ctx, cancel := context.WithCancel(ctx)
	watching := make(chan struct{})
	go func() {
		defer close(watching)
		select {
		case <-stop:
			cancel()
		case <-ctx.Done():
		}
	}()
	defer func() {
		cancel()
		<-watching
	}()
	return method.Call(ctx, member, in)
}

// forwarded is an entry on its way to the leader.
type forwarded struct {
	Entry []byte
	For   []string // the requests whose calls are in the entry, encoded by request.Pack
}

func forwardedCodec() kept.Codec[forwarded] {
	return kept.Codec[forwarded]{
		Append: func(to []byte, in forwarded) []byte {
			to = binary.AppendUvarint(kept.AppendBytes(to, in.Entry), uint64(len(in.For)))
			for _, packed := range in.For {
				to = kept.AppendBytes(to, packed)
			}
			return to
		},
		Read: func(f *kept.Fields) forwarded {
			in := forwarded{Entry: f.Bytes("entry", kept.MaxMessage)}
			for n := f.Number("number of requests"); n > 0 && f.Err() == nil; n-- {
				in.For = append(in.For, f.Text("request", kept.MaxMessage))
			}
			return in
		},
	}
}

func proposalCodec() kept.Codec[proposal] {
	return kept.Codec[proposal]{
		Append: func(to []byte, p proposal) []byte {
			to = kept.AppendBytes(binary.AppendUvarint(to, p.index), p.packed)
			if p.forgotten {
				return append(to, 1)
			}
			return append(to, 0)
		},
		Read: func(f *kept.Fields) proposal {
			return proposal{index: f.Number("log index"), packed: f.Bytes("results", kept.MaxMessage),
				forgotten: f.Number("forgotten") != 0}
		},
	}
}

func termCodec() kept.Codec[uint64] {
	return kept.Codec[uint64]{
		Append: binary.AppendUvarint,
		Read:   func(f *kept.Fields) uint64 { return f.Number("term") },
	}
}

func readIndexCodec() kept.Codec[readIndex] {
	return kept.Codec[readIndex]{
		Append: func(to []byte, r readIndex) []byte {
			return binary.AppendUvarint(binary.AppendUvarint(to, r.index), r.term)
		},
		Read: func(f *kept.Fields) readIndex {
			return readIndex{index: f.Number("log index"), term: f.Number("term")}
		},
	}
}
