package sites

import (
	"context"
	"fmt"
	"io"
	"time"

	"github.com/ipfs-cluster/ipfs-cluster/api"
	unixfs "github.com/ipfs/boxo/ipld/unixfs/io"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"

	wire "github.com/underlay/underlay/api"
	"github.com/underlay/underlay/gateway/website"
	"github.com/underlay/underlay/peer/ipfs/blocks"
	"github.com/underlay/underlay/peer/shared/keys"
)

const (
	// inspectLimit bounds the wait for blocks that this peer lacks.
	inspectLimit = 3 * time.Second
	// maxWarnings bounds the warnings for each file.
	maxWarnings = 20
)

// pinned reports whether some account has pinned a version, or it points to another name.
func (s *Sites) pinned(ctx context.Context, v keys.SiteVersion) (bool, error) {
	c, err := api.DecodeCid(v.Cid)
	if err != nil {
		return true, nil
	}
	return s.o.State.Local().Has(ctx, c)
}

// checkAvailable refuses a version that is neither pinned nor still stored.
func (s *Sites) checkAvailable(ctx context.Context, v keys.SiteVersion) error {
	ctx, cancel := context.WithTimeout(ctx, inspectLimit)
	defer cancel()
	pinned, err := s.pinned(ctx, v)
	if err != nil {
		return err
	}
	if pinned || s.root(ctx, v) != nil {
		return nil
	}
	return conflict("the cluster no longer has %s; add that version again", v.Cid)
}

// root returns the first block of a version, or nil.
func (s *Sites) root(ctx context.Context, v keys.SiteVersion) ipld.Node {
	c, err := cid.Decode(v.Cid)
	if err != nil {
		return nil
	}
	node, err := s.o.DAG.Get(blocks.ForReader(ctx), c)
	if err != nil {
		return nil
	}
	return node
}

// inspect returns the mistakes in the rule files of a website. Other content has none.
func (s *Sites) inspect(ctx context.Context, v keys.SiteVersion) (warnings []keys.SiteWarning) {
	ctx, cancel := context.WithTimeout(blocks.ForReader(ctx), inspectLimit)
	defer cancel()
	folder, err := unixfs.NewDirectoryFromNode(s.o.DAG, s.root(ctx, v))
	if err != nil || v.Path != "" {
		return nil
	}
	for _, file := range []string{website.RedirectsFile, website.HeadersFile} {
		node, err := folder.Find(ctx, file)
		if err != nil {
			continue
		}
		mistakes := s.mistakesIn(ctx, file, node)
		for _, m := range mistakes[:min(len(mistakes), maxWarnings)] {
			warnings = append(warnings, keys.SiteWarning{File: file, Line: m.Line,
				Text: fmt.Sprintf("%.200s", m.Reason)})
		}
	}
	return warnings
}

// mistakesIn returns the mistakes in one rule file.
func (s *Sites) mistakesIn(ctx context.Context, file string, node ipld.Node) []website.Mistake {
	unreadable := func(err error) []website.Mistake {
		return []website.Mistake{{Reason: "cannot be read: " + err.Error()}}
	}
	reader, err := unixfs.NewDagReader(ctx, node, s.o.DAG)
	if err != nil {
		return unreadable(err)
	}
	text, err := io.ReadAll(io.LimitReader(reader, website.MaxSize+1))
	if err != nil {
		return unreadable(err)
	}
	return website.Check(file, text)
}

// publicWarnings converts stored warnings to the type of the API.
func publicWarnings(stored []keys.SiteWarning) (public []wire.Warning) {
	for _, w := range stored {
		public = append(public, wire.Warning{File: w.File, Line: w.Line, Text: w.Text, Kind: w.Kind})
	}
	return public
}
