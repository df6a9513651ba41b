package borrow

import (
	"errors"
	"syscall"
	"time"

	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/internal/httperr"
)

// A loan is one HTTP request, whose body is a stream of orders in gob. The response has one reply
// to each. This is a protocol between releases: add fields, but change none.

// Path is where members ask for a loan.
const Path = "/node/loan"

type verb string

const (
	verbPut  verb = "put"  // store Data under Cids
	verbGet  verb = "get"  // return the block Cids[0]
	verbHold verb = "hold" // fetch and keep the content below Cids[0]
	verbHas  verb = "has"  // report whether blocks below Cids[0] are missing
	verbEnd  verb = "end"  // the borrower knows the outcome of all its commits
)

type order struct {
	Verb   verb
	Cids   []cid.Cid
	Data   [][]byte
	Direct bool // hold one block only
	// Previous is the earlier version of held content, as bytes; empty: none.
	Previous []byte
	// Account pays for held content, and may have MaxBytes in all; 0: no limit.
	Account  string
	MaxBytes uint64
	Patience time.Duration // see Space.Hold
}

type reply struct {
	Data      []byte
	Missing   bool   // the lender lacks a block
	Bytes     uint64 // of held content
	Estimated bool   // see Size

	Error  string
	Status int  // of the error; 0: none in particular
	Full   bool // the error is a lack of room
	// OverBytes is the size at which the content has exceeded the quota; 0: it has not.
	OverBytes uint64
}

// replyTo returns the reply that reports an error.
func replyTo(err error) reply {
	r := reply{Error: err.Error(), Status: httperr.Status(err), Full: IsFull(err)}
	if quota, over := errors.AsType[*consensus.QuotaError](err); over {
		r.OverBytes = quota.Bytes
	}
	return r
}

// err is the inverse of replyTo.
func (r reply) err() error {
	switch {
	case r.Error == "":
		return nil
	case r.Full:
		return noRoom(r.Error)
	case r.Status != 0:
		return httperr.With(r.Status, errors.New(r.Error))
	}
	return errors.New(r.Error)
}

// noRoom is the message of a full lender.
type noRoom string

func (e noRoom) Error() string      { return string(e) }
func (noRoom) Is(target error) bool { return target == syscall.ENOSPC }

// IsFull reports whether an error is a lack of room, on this peer or on a lender.
func IsFull(err error) bool { return errors.Is(err, syscall.ENOSPC) }
