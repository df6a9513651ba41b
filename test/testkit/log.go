package testkit

import (
	"testing"

	"github.com/ipfs/go-cid"
	cbornode "github.com/ipfs/go-ipld-cbor"
	ipld "github.com/ipfs/go-ipld-format"
	"github.com/multiformats/go-multihash"
)

// LogEntry returns a dag-cbor block with a text and links.
func LogEntry(t testing.TB, text string, links ...cid.Cid) ipld.Node {
	t.Helper()
	entry, err := cbornode.WrapObject(map[string]any{"text": text, "links": links},
		multihash.SHA2_256, -1)
	Must(t, err)
	return entry
}

// Log returns entries that each link to the one before. The head is the last.
func Log(t testing.TB, text string, length int) []ipld.Node {
	t.Helper()
	all := []ipld.Node{LogEntry(t, text)}
	for len(all) < length {
		all = append(all, LogEntry(t, text, all[len(all)-1].Cid()))
	}
	return all
}
