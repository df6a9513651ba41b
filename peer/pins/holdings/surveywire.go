package holdings

import (
	"bufio"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"time"

	"github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/libp2p/go-libp2p/core/protocol"

	"github.com/underlay/underlay/peer/pins/pinstatus"
	"github.com/underlay/underlay/peer/pins/reconcile"
)

// surveyProtocol carries one survey: the status of pins on a peer, in the order of the CIDs' bytes.
// The answer omits the pins whose status matches the pinset, which most do.
//
//	question: least log index of the state, number of CIDs (0: all pins), CIDs, origin
//	answer:   description of the peer (JSON), records
//	record:   kind (1 byte), then for each kind
//	  1 differs: CID, status, time in Unix nanoseconds, attempts, nodes and bytes fetched, error
//	  2 passed:  CID; all pins up to it are done
//	  3 end:     nothing; all pins are done
//	  4 failed:  error; no more records follow
//
// Numbers are uvarints. CIDs, the description, errors and the origin (request.Pack) are prefixed
// with their length.
const surveyProtocol protocol.ID = "/underlay/survey/2"

const (
	surveyDiffers = 1
	surveyPassed  = 2
	surveyEnd     = 3
	surveyFailed  = 4
)

// maxSurveyed bounds the CIDs of one question.
const maxSurveyed = 1 << 14

// surveyRecord is one record of an answer.
type surveyRecord struct {
	kind byte
	key  string // the bytes of the CID
	api.PinInfoShort
	fetched pinstatus.Progress
}

// appendSurvey encodes a question without its origin.
func appendSurvey(to []byte, s reconcile.Survey) []byte {
	to = binary.AppendUvarint(to, s.Index)
	to = binary.AppendUvarint(to, uint64(len(s.Cids)))
	for _, c := range s.Cids {
		to = appendText(to, c.KeyString())
	}
	return to
}

func readSurvey(r *bufio.Reader) (s reconcile.Survey, err error) {
	f := fields{in: r}
	s.Index = f.number("log index")
	n := f.number("number of CIDs")
	if n > maxSurveyed {
		return s, fmt.Errorf("survey of %d CIDs, more than %d", n, maxSurveyed)
	}
	for ; n > 0 && f.err == nil; n-- {
		s.Cids = append(s.Cids, f.cid())
	}
	return s, f.err
}

func appendSelf(to []byte, self api.PinInfoShort) ([]byte, error) {
	text, err := json.Marshal(self)
	if err != nil {
		return nil, fmt.Errorf("describe this peer: %w", err)
	}
	return appendText(to, string(text)), nil
}

func readSelf(r *bufio.Reader) (self api.PinInfoShort, err error) {
	const what = "description of the peer"
	f := fields{in: r}
	text := f.bytes(what, maxSelf)
	f.fail(what, json.Unmarshal(text, &self))
	return self, f.err
}

func (s surveyRecord) append(to []byte) []byte {
	to = append(to, s.kind)
	switch s.kind {
	case surveyDiffers:
		to = appendText(to, s.key)
		for _, n := range []uint64{uint64(s.Status), uint64(s.TS.UnixNano()), uint64(s.AttemptCount),
			uint64(s.fetched.Nodes), s.fetched.Bytes} {
			to = binary.AppendUvarint(to, n)
		}
		return appendError(to, s.Error)
	case surveyPassed:
		return appendText(to, s.key)
	case surveyFailed:
		return appendError(to, s.Error)
	}
	return to
}

func readSurveyRecord(r *bufio.Reader) (s surveyRecord, err error) {
	s.kind, err = r.ReadByte()
	if err != nil {
		return s, err
	}
	f := fields{in: r}
	switch s.kind {
	case surveyDiffers:
		s.key = string(f.bytes("CID", maxCID))
		s.Status = api.TrackerStatus(f.number("status"))
		s.TS = time.Unix(0, int64(f.number("status")))
		s.AttemptCount = int(f.number("status"))
		s.fetched = pinstatus.Progress{Nodes: int(f.number("status")), Bytes: f.number("status")}
		s.Error = f.errorText()
	case surveyPassed:
		s.key = string(f.bytes("CID", maxCID))
	case surveyFailed:
		s.Error = f.errorText()
	case surveyEnd:
	default:
		return s, fmt.Errorf("record of unknown kind %d", s.kind)
	}
	return s, f.err
}
