package holdings

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"io"
	"log/slog"
	"slices"
	"syscall"
	"testing"

	"github.com/underlay/underlay/peer/ipfs/blocks"
	"github.com/underlay/underlay/peer/pins/reconcile"
	"github.com/underlay/underlay/test/testkit"
)

// wire is the set of protocols that a test's server speaks.
type wire string

const (
	keptWire wire = "kept streams"
	oldWire  wire = "protocols of 0.4"
)

func onBothWires(t *testing.T, test func(*testing.T, wire)) {
	for _, w := range []wire{keptWire, oldWire} {
		t.Run(string(w), func(t *testing.T) { test(t, w) })
	}
}

// connect returns a client, and a server that speaks only this wire.
func (w wire) connect(t *testing.T, local Local, log slog.Handler) (client, server *Holdings) {
	t.Helper()
	here, there := connectedHosts(t)
	client, server = open(t, here, settled{}, slog.DiscardHandler), open(t, there, local, log)
	if w == oldWire {
		there.RemoveStreamHandler(holdingsProtocol)
	} else {
		server.stopOld()
	}
	testkit.Await(t, "the client knows the server's protocols", func() bool {
		known, err := here.Peerstore().GetProtocols(there.ID())
		return err == nil && slices.Contains(known, holdingsProtocol) == (w == keptWire) &&
			slices.Contains(known, oldAwaitProtocol) == (w == oldWire)
	})
	return client, server
}

// A member of 0.4 sends many awaits on one stream, and needs their numbers in the replies.
func TestAwaitsOfTheOldRelease(t *testing.T) {
	reply := reconcile.AwaitReply{Gone: true, Lacks: true, Blocks: 5, Error: "why"}
	client, server := oldWire.connect(t, answering{reply: reply}, slog.DiscardHandler)
	stream, err := client.o.Host.NewStream(t.Context(), server.o.Host.ID(), oldAwaitProtocol)
	if err != nil {
		t.Fatal(err)
	}
	defer stream.Reset()
	key := someCID(t).KeyString()
	for _, number := range []uint64{7, 300} {
		request := append(binary.AppendUvarint(nil, number), 9, 100, byte(len(key)))
		if _, err := stream.Write(append(append(request, key...), 0)); err != nil {
			t.Fatal(err)
		}
		want := append(binary.AppendUvarint(nil, number), "\x0a\x05\x03why"...)
		got := make([]byte, len(want))
		if _, err := io.ReadFull(stream, got); err != nil || !bytes.Equal(got, want) {
			t.Errorf("got %q, %v, want %q", got, err, want)
		}
	}
}

// The wording of an error means "full" only in the answers of release 0.4.
func TestFullOnTheWire(t *testing.T) {
	for _, want := range []reconcile.AwaitReply{{Error: "out of space", Full: true},
		{Error: "ask the source: " + blocks.ErrFull.Error()}} {
		if got, err := awaitReplyCodec().Decode(awaitReplyCodec().Append(nil, want)); got != want {
			t.Errorf("got %+v, %v, want %+v", got, err, want)
		}
	}
	for text, full := range map[string]bool{
		// Release 0.4 looks for these two texts in our answers too, so they must not change.
		"fetch: " + blocks.ErrFull.Error(): true,
		"write: " + syscall.ENOSPC.Error(): true,
		"input/output error":               false,
	} {
		got, err := readOldReply(bufio.NewReader(bytes.NewReader(appendError([]byte{1, 0, 0}, text))))
		if err != nil || got.Full != full {
			t.Errorf("%s: %+v, %v", text, got, err)
		}
	}
}
