package spill

import (
	"bufio"
	"encoding/binary"
	"encoding/json"
	"errors"
	"io"
	"syscall"
	"time"

	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/internal/httperr"
	"github.com/underlay/underlay/internal/streamrpc"
)

// A spill is one HTTP request to the target that streams in both directions. The body of the
// request is a sequence of commands, and the response has one reply to each. A spill does not use
// the shared streams of package streamrpc, because it carries bulk data, and because the target
// must notice when the spill's request ends.
//
// A message consists of a JSON object, the number of blocks as a uvarint, and the blocks. The JSON
// and each block are prefixed with their length. This is a protocol between releases: add fields,
// but change none.

const (
	// Path is the URL path at which a member accepts spilled blocks.
	Path = "/node/loan"
	// maxBlock is the size in bytes of the largest block that a peer can store.
	maxBlock = 1 << 30
)

// verb is the kind of a command.
type verb string

const (
	verbPut  verb = "put"  // store Data under Cids
	verbGet  verb = "get"  // return the block Cids[0]
	verbHold verb = "hold" // fetch and keep the content below Cids[0]
	verbHas  verb = "has"  // report whether blocks below Cids[0] are missing
	verbEnd  verb = "end"  // end the spill; the source knows the outcome of all its commits
)

// command is one message to a spill target.
type command struct {
	Verb   verb      `json:"verb"`
	Cids   []cid.Cid `json:"cids,omitempty"`
	Data   [][]byte  `json:"-"`                // the blocks of verbPut
	Direct bool      `json:"direct,omitempty"` // hold one block only
	// Previous is the CID of an earlier version of the held content, as bytes, if there is one.
	Previous []byte `json:"previous,omitempty"`
	// Account pays for the held content. MaxBytes is its quota, or 0 if it has none.
	Account     string        `json:"account,omitempty"`
	MaxBytes    uint64        `json:"max_bytes,omitempty"`
	IdleTimeout time.Duration `json:"patience,omitempty"` // see Space.Hold
	// NoGateways keeps the CIDs of the held content, which may be private, from other gateways.
	NoGateways bool `json:"no_gateways,omitempty"`
}

// reply is the spill target's result of one command.
type reply struct {
	Data      []byte `json:"-"`                   // the block of verbGet
	Missing   bool   `json:"missing,omitempty"`   // the target is missing a block
	Bytes     uint64 `json:"bytes,omitempty"`     // the size of the held content
	Estimated bool   `json:"estimated,omitempty"` // see Size

	Error httperr.Packed `json:"error,omitzero"`
	// OverBytes is the size at which the content has exceeded the quota, or 0.
	OverBytes uint64 `json:"over_bytes,omitempty"`
}

// errorReply returns the reply that reports an error.
func errorReply(err error) reply {
	r := reply{Error: httperr.Pack(err)}
	if quota, over := errors.AsType[*consensus.QuotaError](err); over {
		r.OverBytes = quota.Bytes
	}
	return r
}

// IsFull reports whether an error means that this peer or a spill target is out of space.
func IsFull(err error) bool { return errors.Is(err, syscall.ENOSPC) }

// messages reads and writes the commands and replies of a spill. One goroutine may read while
// another writes.
type messages struct {
	in  *streamrpc.Fields
	out io.Writer
}

func newMessages(in io.Reader, out io.Writer) messages {
	return messages{streamrpc.NewFields(bufio.NewReader(in)), out}
}

func (m messages) writeCommand(cmd command) error { return m.write(cmd, cmd.Data...) }

func (m messages) readCommand() (command, error) {
	var cmd command
	blocks := m.read(&cmd)
	cmd.Data = blocks
	return cmd, m.in.Err()
}

func (m messages) writeReply(r reply) error { return m.write(r, r.Data) }

func (m messages) readReply() (reply, error) {
	var r reply
	if blocks := m.read(&r); len(blocks) > 0 {
		r.Data = blocks[0]
	}
	return r, m.in.Err()
}

// write sends a message in one write.
func (m messages) write(message any, blocks ...[]byte) error {
	text, err := json.Marshal(message)
	if err != nil {
		return err
	}
	size := len(text) + 2*binary.MaxVarintLen64
	for _, block := range blocks {
		size += len(block) + binary.MaxVarintLen64
	}
	raw := binary.AppendUvarint(streamrpc.AppendBytes(make([]byte, 0, size), text),
		uint64(len(blocks)))
	for _, block := range blocks {
		raw = streamrpc.AppendBytes(raw, block)
	}
	_, err = m.out.Write(raw)
	return err
}

// read decodes the JSON of a message, and returns its blocks. The caller checks m.in.Err for
// failure.
func (m messages) read(message any) (blocks [][]byte) {
	m.in.Fail("message", json.Unmarshal(m.in.Bytes("message", streamrpc.MaxMessage), message))
	for n := m.in.Number("number of blocks"); n > 0 && m.in.Err() == nil; n-- {
		blocks = append(blocks, m.in.Bytes("block", maxBlock))
	}
	return blocks
}
