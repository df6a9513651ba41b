package spill

import (
	"bytes"
	"context"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	block "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/internal/httperr"
	"github.com/underlay/underlay/test/fuzztest"
)

// refusingDisk is a target that fails every Hold with an error.
type refusingDisk struct {
	*disk
	refusal error
}

func (d *refusingDisk) Hold(context.Context, clusterapi.Pin, time.Duration) (Size, error) {
	return Size{}, d.refusal
}

// toServer sends all requests to a test server.
type toServer struct{ *httptest.Server }

func (s toServer) RoundTrip(r *http.Request) (*http.Response, error) {
	r.URL.Host = s.Listener.Addr().String()
	return s.Client().Transport.RoundTrip(r)
}

// Blocks and the kinds of errors arrive.
func TestCommandsOnTheWire(t *testing.T) {
	target := &refusingDisk{disk: newDisk(2)}
	server := httptest.NewServer(Handler(func() Space { return target }))
	defer server.Close()
	spiller := Begin(t.Context(), Options{Transport: toServer{server},
		Alive: func(peer.ID) bool { return true }})
	s, err := spiller.dial(t.Context(), "lender")
	if err != nil {
		t.Fatal(err)
	}
	defer s.close()
	checkBlocks(t, s)
	checkErrors(t, s, target)
}

func checkBlocks(t *testing.T, s *session) {
	empty, long := block.NewBlock(nil), block.NewBlock(bytes.Repeat([]byte("long"), 1<<18))
	put := command{Verb: verbPut, Cids: []cid.Cid{empty.Cid(), long.Cid()},
		Data: [][]byte{empty.RawData(), long.RawData()}}
	if _, err := s.call(t.Context(), put); err != nil {
		t.Fatal(err)
	}
	for i, c := range put.Cids {
		got, err := s.call(t.Context(), command{Verb: verbGet, Cids: []cid.Cid{c}})
		if err != nil || got.Missing || !bytes.Equal(got.Data, put.Data[i]) {
			t.Errorf("block %d came back with %d bytes, %v", i, len(got.Data), err)
		}
	}
	if _, err := s.call(t.Context(), put); !IsFull(err) {
		t.Errorf("blocks without room: %v", err)
	}
}

func checkErrors(t *testing.T, s *session, target *refusingDisk) {
	hold := command{Verb: verbHold, Cids: []cid.Cid{block.NewBlock(nil).Cid()}}
	target.refusal = httperr.With(http.StatusGatewayTimeout, context.DeadlineExceeded)
	if _, err := s.call(t.Context(), hold); httperr.Status(err) != http.StatusGatewayTimeout {
		t.Errorf("an error with a status: %+v", httperr.Pack(err))
	}
	target.refusal = &consensus.QuotaError{Bytes: 7}
	if r, err := s.call(t.Context(), hold); r.OverBytes != 7 || err == nil || IsFull(err) {
		t.Errorf("content over its quota: %+v, %v", r, err)
	}
}

// FuzzMessages checks that a message is refused, or is written the same after it is read again.
func FuzzMessages(f *testing.F) {
	var seed bytes.Buffer
	_ = newMessages(nil, &seed).writeCommand(command{Verb: verbPut, Previous: []byte{1},
		Cids: []cid.Cid{block.NewBlock(nil).Cid()}, Data: [][]byte{{1, 2}}})
	fuzztest.Add(f, seed.Bytes())
	fuzztest.Add(f, []byte("\x19{\"error\":{\"message\":\"x\"}}\x01\x01a"))
	fuzztest.Add(f, []byte("\x02{}\x01\xff\xff\xff\xff\x03"))
	f.Fuzz(func(t *testing.T, raw []byte) {
		readsAgain(t, raw, messages.readCommand, messages.writeCommand)
		readsAgain(t, raw, messages.readReply, messages.writeReply)
	})
}

func readsAgain[T any](t *testing.T, raw []byte, read func(messages) (T, error),
	write func(messages, T) error) {
	var written [2]bytes.Buffer
	for i := range written {
		m := newMessages(bytes.NewReader(raw), &written[i])
		message, err := read(m)
		if err != nil && i == 0 {
			return
		}
		if err != nil || write(m, message) != nil {
			t.Fatalf("%q cannot be read and written again: %v", raw, err)
		}
		raw = written[i].Bytes()
	}
	if !bytes.Equal(written[0].Bytes(), written[1].Bytes()) {
		t.Errorf("%q became %q", written[0].Bytes(), written[1].Bytes())
	}
}
