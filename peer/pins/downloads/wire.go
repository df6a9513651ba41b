package downloads

import (
	"encoding/binary"

	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/internal/streamrpc"
)

// The messages of this protocol must stay compatible between releases.
const downloadsProtocol = "/underlay/downloads/1"

// maxCID bounds the bytes of a CID. It is above the limit of the block service.
const maxCID = 256

// request asks a holder about a block. The reply waits while that holder has an earlier want.
type request struct {
	cid   cid.Cid
	clock uint64 // of the caller's want; 0: the reply does not wait
}

// state is a holder's reply. An unknown one counts as stateAbsent.
type state uint64

const (
	stateAbsent      state = 0 // the holder has neither the block nor an earlier want
	stateStored      state = 1 // the holder has the block
	statePending     state = 2 // the holder still wants the block, so the caller asks again
	stateStalled     state = 3 // the holder's download has stalled
	stateDownloading state = 4 // like statePending, but the holder follows nobody
)

func (s state) endsFollowing() bool { return s == stateStored || s == stateStalled }

func requestCodec() streamrpc.Codec[request] {
	return streamrpc.Codec[request]{
		Append: func(to []byte, r request) []byte {
			return binary.AppendUvarint(streamrpc.AppendBytes(to, r.cid.KeyString()), r.clock)
		},
		Read: func(f *streamrpc.Fields) request {
			c, err := cid.Cast(f.Bytes("CID", maxCID))
			f.Fail("CID", err)
			return request{cid: c, clock: f.Number("clock")}
		},
	}
}

func stateCodec() streamrpc.Codec[state] {
	return streamrpc.Codec[state]{
		Append: func(to []byte, s state) []byte { return binary.AppendUvarint(to, uint64(s)) },
		Read:   func(f *streamrpc.Fields) state { return state(f.Number("state")) },
	}
}
