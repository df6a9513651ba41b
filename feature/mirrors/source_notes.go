package mirrors

import (
	"context"
	"net/url"
	"time"

	"github.com/ipfs/boxo/ipld/unixfs"
	ipld "github.com/ipfs/go-ipld-format"

	"github.com/underlay/underlay/feature/moves/pinlist"
)

// The limits of the check whether a file is a list.
const (
	sampleTime   = 2 * time.Second
	sampleLevels = 8
	sampleBytes  = 256 << 10
)

// noteOmissions says how to mirror the content that a list from the web only mentions.
func (l *listing) noteOmissions(o pinlist.Omissions) {
	if o.Pages != "" {
		l.notes = append(l.notes, o.Pages+"; mirror the URL of each other page under another name")
	}
	if o.CIDs != "" {
		l.notes = append(l.notes, o.CIDs+"; to hold them, put them into a list of their own on a web "+
			"server, and mirror its URL")
	}
}

// noteListFile says how to mirror the content of the list at a content path. A gateway's URL works
// only if parseSource takes it for a list.
func (l *listing) noteListFile(source string) {
	remedy := "save it with \"underlay get\", put it on a web server, and mirror its URL"
	if path := (&url.URL{Path: source}).EscapedPath(); listFile.MatchString(path) &&
		len(path) <= maxSourceBytes {
		remedy = "mirror its URL at a gateway that you trust: https://GATEWAY" + path
	}
	l.notes = append(l.notes, "the source looks like a list of CIDs, and the mirror takes only its "+
		"text; to hold the listed content, "+remedy)
}

// isListFile reports whether node is a file whose first block resembles a list. It returns false if
// that block does not arrive within sampleTime; the next recheck of the source tries again.
func isListFile(ctx context.Context, dag ipld.NodeGetter, node ipld.Node) bool {
	ctx, cancel := context.WithTimeout(ctx, sampleTime)
	defer cancel()
	isWhole := true
	for range sampleLevels {
		data, err := unixfs.ReadUnixFSNodeData(node)
		if err != nil {
			return false
		}
		links := node.Links()
		if len(links) == 0 {
			head := data[:min(len(data), sampleBytes)]
			return pinlist.Resembles(head, isWhole && len(head) == len(data))
		}
		isWhole = isWhole && len(links) == 1
		if node, err = dag.Get(ctx, links[0].Cid); err != nil {
			return false
		}
	}
	return false
}
