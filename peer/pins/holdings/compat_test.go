package holdings

import (
	"bufio"
	"bytes"
	"syscall"
	"testing"

	"github.com/underlay/underlay/peer/ipfs/blocks"
	"github.com/underlay/underlay/peer/pins/reconcile"
)

// The wording of an error means "full" only in the answers of release 0.4.
func TestFullOnTheWire(t *testing.T) {
	ours := func(text string, full bool) []byte {
		return awaitAnswer{1, reconcile.AwaitReply{Error: text, Full: full}}.append(nil)
	}
	old := func(text string) []byte { return appendError([]byte{1, 0, 0}, text) }
	for name, c := range map[string]struct {
		answer []byte
		full   bool
	}{
		"full, in other words":    {ours("out of space", true), true},
		"not full, in such words": {ours("ask the source: "+blocks.ErrFull.Error(), false), false},
		// Release 0.4 looks for these two texts in our answers too, so they must not change.
		"0.4, full store":  {old("fetch: " + blocks.ErrFull.Error()), true},
		"0.4, full disk":   {old("write: " + syscall.ENOSPC.Error()), true},
		"0.4, other error": {old("input/output error"), false},
	} {
		got, err := readAnswer(bufio.NewReader(bytes.NewReader(c.answer)))
		if err != nil || got.Full != c.full {
			t.Errorf("%s: %+v, %v", name, got, err)
		}
	}
}
