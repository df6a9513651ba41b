package holdings

import (
	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/internal/streamrpc"
)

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
