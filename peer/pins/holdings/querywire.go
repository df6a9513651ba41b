package holdings

import (
	"bufio"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/internal/streamrpc"
	"github.com/underlay/underlay/peer/pins/pinstatus"
	"github.com/underlay/underlay/peer/pins/reconcile"
)

// A report lists the status of pins on one peer, in the order of the CIDs' bytes. It omits the pins
// whose status matches the pinset, which most do.
//
//	query:    least log index of the state, number of CIDs (0: all pins), CIDs, origin
//	report:   description of the peer (JSON), records
//	record:   kind (1 byte), then for each kind
//	  1 differs: CID, status, time in Unix nanoseconds, attempts, nodes and bytes fetched, error
//	  2 passed:  CID; all pins up to it are done
//	  3 end:     nothing; all pins are done
//	  4 failed:  error; no more records follow
//
// Numbers are uvarints. CIDs, the description, errors and the origin (request.Pack) are prefixed
// with their length.

// The kinds of records.
const (
	recordDiffers = 1
	recordPassed  = 2
	recordEnd     = 3
	recordFailed  = 4
)

// maxQueryCids bounds the CIDs of one query.
const maxQueryCids = 1 << 14

// reportRecord is one record of a report.
type reportRecord struct {
	kind byte
	key  string // the pin's CID in binary form
	clusterapi.PinInfoShort
	fetched pinstatus.Progress
}

// queryRequest is the wire form of a status query to another member.
type queryRequest struct {
	reconcile.StatusQuery
	origin string
}

func queryCodec() streamrpc.Codec[queryRequest] {
	return streamrpc.Codec[queryRequest]{
		Append: func(to []byte, r queryRequest) []byte {
			to = binary.AppendUvarint(binary.AppendUvarint(to, r.Index), uint64(len(r.Cids)))
			for _, c := range r.Cids {
				to = streamrpc.AppendBytes(to, c.KeyString())
			}
			return streamrpc.AppendBytes(to, r.origin)
		},
		Read: func(f *streamrpc.Fields) (r queryRequest) {
			r.Index = f.Number("log index")
			for n := f.Count("list of CIDs", maxQueryCids); n > 0 && f.Err() == nil; n-- {
				r.Cids = append(r.Cids, readCid(f))
			}
			r.origin = f.Text("origin", maxOrigin)
			return r
		},
	}
}

func appendSelf(to []byte, self clusterapi.PinInfoShort) ([]byte, error) {
	text, err := json.Marshal(self)
	if err != nil {
		return nil, fmt.Errorf("describe this peer: %w", err)
	}
	return streamrpc.AppendBytes(to, text), nil
}

func readSelf(r *bufio.Reader) (self clusterapi.PinInfoShort, err error) {
	const what = "description of the peer"
	f := streamrpc.NewFields(r)
	text := f.Bytes(what, maxSelf)
	f.Fail(what, json.Unmarshal(text, &self))
	return self, f.Err()
}

func (r reportRecord) append(to []byte) []byte {
	to = append(to, r.kind)
	switch r.kind {
	case recordDiffers:
		to = streamrpc.AppendBytes(to, r.key)
		for _, n := range []uint64{uint64(r.Status), uint64(r.TS.UnixNano()), uint64(r.AttemptCount),
			uint64(r.fetched.Nodes), r.fetched.Bytes} {
			to = binary.AppendUvarint(to, n)
		}
		return appendError(to, r.Error)
	case recordPassed:
		return streamrpc.AppendBytes(to, r.key)
	case recordFailed:
		return appendError(to, r.Error)
	}
	return to
}

func readReportRecord(r *bufio.Reader) (s reportRecord, err error) {
	s.kind, err = r.ReadByte()
	if err != nil {
		return s, err
	}
	f := streamrpc.NewFields(r)
	switch s.kind {
	case recordDiffers:
		s.key = f.Text("CID", maxCID)
		s.Status = clusterapi.TrackerStatus(f.Number("status"))
		s.TS = time.Unix(0, int64(f.Number("time")))
		s.AttemptCount = int(f.Number("attempts"))
		s.fetched = pinstatus.Progress{Nodes: int(f.Number("nodes")), Bytes: f.Number("bytes")}
		s.Error = readError(f)
	case recordPassed:
		s.key = f.Text("CID", maxCID)
	case recordFailed:
		s.Error = readError(f)
	case recordEnd:
	default:
		return s, fmt.Errorf("record of unknown kind %d", s.kind)
	}
	return s, f.Err()
}

// Limits of the fields of messages, in bytes.
const (
	maxCID    = 1 << 17 // generous, because an identity CID embeds its content
	maxError  = 1 << 12
	maxOrigin = 1 << 10
	maxSelf   = 1 << 16 // the longest self-description of a peer in a report
)

func readCid(f *streamrpc.Fields) clusterapi.Cid {
	c, err := clusterapi.CastCid(f.Bytes("CID", maxCID))
	f.Fail("CID", err)
	return c
}

func readError(f *streamrpc.Fields) string { return f.Text("error text", maxError) }

// appendError appends the text of an error, truncated if it is too long.
func appendError(to []byte, text string) []byte {
	return streamrpc.AppendBytes(to, text[:min(len(text), maxError)])
}
