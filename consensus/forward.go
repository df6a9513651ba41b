package consensus

import (
	"context"
	"encoding/binary"
	"errors"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/internal/httperr"
	"github.com/underlay/underlay/internal/streamrpc"
)

// This file lists the calls that members make to each other besides those of raft. They travel on
// libp2p streams that stay open, see package streamrpc. The names and the messages are a protocol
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
	endpoint *streamrpc.Endpoint

	// These methods are called on the leader.
	propose      *streamrpc.Method[forwardedEntry, proposal]
	readIndex    *streamrpc.Method[uint64, readIndex] // takes the caller's term
	changeMember *streamrpc.Method[memberChange, struct{}]
	leases       *streamrpc.Method[[]peer.ID, []time.Duration]
	moveLead     *streamrpc.Method[peer.ID, uint64] // returns the term in which that member leads

	// These methods are called on any member.
	position *streamrpc.Method[struct{}, logPosition]
	canLead  *streamrpc.Method[struct{}, bool]     // see UnfitReason
	confirm  *streamrpc.Method[uint64, struct{}]   // waits until the member has applied an entry
	expect   *streamrpc.Method[struct{}, struct{}] // announces a change of a published name
}

// serveMembers sets c.methods, and starts to serve the other members. stopCalls stops serving them.
func (c *Consensus) serveMembers() {
	e, empty := streamrpc.NewEndpoint(context.Background(), c.host, forwardProtocol), streamrpc.Empty()
	c.methods = methods{
		endpoint: e,
		propose: streamrpc.NewMethod(e, "propose", forwardedCodec(), proposalCodec(),
			c.proposer.appendForwarded),
		readIndex: streamrpc.NewMethod(e, "read index", termCodec(), readIndexCodec(),
			c.reads.readIndexAsLeader),
		changeMember: streamrpc.NewMethod(e, "change member", streamrpc.JSON[memberChange](), empty,
			func(_ context.Context, _ peer.ID, change memberChange) (struct{}, error) {
				return struct{}{}, c.changeMemberAsLeader(change)
			}),
		leases: streamrpc.NewMethod(e, "leases", streamrpc.JSON[[]peer.ID](),
			streamrpc.JSON[[]time.Duration](), c.reads.leasesAsLeader),
		moveLead: streamrpc.NewMethod(e, "move lead", streamrpc.JSON[peer.ID](), streamrpc.JSON[uint64](),
			c.Leadership.moveLeadAsLeader),
		position: streamrpc.NewMethod(e, "position", empty, streamrpc.JSON[logPosition](), c.ownPosition),
		canLead: streamrpc.NewMethod(e, "has room", empty, streamrpc.JSON[bool](),
			func(context.Context, peer.ID, struct{}) (bool, error) {
				return c.Leadership.UnfitReason() == "", nil
			}),
		confirm: streamrpc.NewMethod(e, "confirm", streamrpc.JSON[uint64](), empty,
			func(ctx context.Context, _ peer.ID, index uint64) (struct{}, error) {
				return struct{}{}, c.confirmEntry(ctx, index)
			}),
		expect: streamrpc.NewMethod(e, "expect", empty, empty,
			func(context.Context, peer.ID, struct{}) (struct{}, error) {
				c.lease.Expect()
				return struct{}{}, nil
			}),
	}
	e.Listen()
}

// callMember calls a method on a member, which may be this peer. It gives up a call to another
// member when stop closes, such as at a change of the leader.
func callMember[Q, A any](ctx context.Context, self peer.ID, method *streamrpc.Method[Q, A],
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

// forwardedEntry is an entry on its way to the leader.
type forwardedEntry struct {
	Entry    []byte
	Requests []string // the requests whose calls are in the entry, encoded by request.Pack
}

func forwardedCodec() streamrpc.Codec[forwardedEntry] {
	return streamrpc.Codec[forwardedEntry]{
		Append: func(to []byte, in forwardedEntry) []byte {
			to = binary.AppendUvarint(streamrpc.AppendBytes(to, in.Entry), uint64(len(in.Requests)))
			for _, packed := range in.Requests {
				to = streamrpc.AppendBytes(to, packed)
			}
			return to
		},
		Read: func(f *streamrpc.Fields) forwardedEntry {
			in := forwardedEntry{Entry: f.Bytes("entry", streamrpc.MaxMessage)}
			for n := f.Number("number of requests"); n > 0 && f.Err() == nil; n-- {
				in.Requests = append(in.Requests, f.Text("request", streamrpc.MaxMessage))
			}
			return in
		},
	}
}

func proposalCodec() streamrpc.Codec[proposal] {
	return streamrpc.Codec[proposal]{
		Append: func(to []byte, p proposal) []byte {
			to = streamrpc.AppendBytes(binary.AppendUvarint(to, p.index), p.packed)
			if p.forgotten {
				return append(to, 1)
			}
			return append(to, 0)
		},
		Read: func(f *streamrpc.Fields) proposal {
			return proposal{index: f.Number("log index"), packed: f.Bytes("results", streamrpc.MaxMessage),
				forgotten: f.Number("forgotten") != 0}
		},
	}
}

func termCodec() streamrpc.Codec[uint64] {
	return streamrpc.Codec[uint64]{
		Append: binary.AppendUvarint,
		Read:   func(f *streamrpc.Fields) uint64 { return f.Number("term") },
	}
}

func readIndexCodec() streamrpc.Codec[readIndex] {
	return streamrpc.Codec[readIndex]{
		Append: func(to []byte, r readIndex) []byte {
			return binary.AppendUvarint(binary.AppendUvarint(to, r.index), r.term)
		},
		Read: func(f *streamrpc.Fields) readIndex {
			return readIndex{index: f.Number("log index"), term: f.Number("term")}
		},
	}
}
