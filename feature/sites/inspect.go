package sites

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	unixfs "github.com/ipfs/boxo/ipld/unixfs/io"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/gateway/website"
	"github.com/underlay/underlay/peer/ipfs/blocks"
	"github.com/underlay/underlay/peer/shared/files/damage"
	"github.com/underlay/underlay/peer/shared/keys"
)

const (
	// inspectTimeout bounds the wait for blocks that are missing on this peer.
	inspectTimeout = 3 * time.Second
	// maxWarnings bounds the warnings for each file.
	maxWarnings = 20
)

// isPinned reports whether some account has pinned a version, or it points to another name.
func (s *Sites) isPinned(ctx context.Context, v keys.SiteVersion) (bool, error) {
	c, err := clusterapi.DecodeCid(v.Cid)
	if err != nil {
		return true, nil
	}
	return s.o.State.Local().Has(ctx, c)
}

// checkAvailable refuses a version that is neither pinned nor still stored.
func (s *Sites) checkAvailable(ctx context.Context, v keys.SiteVersion) error {
	ctx, cancel := context.WithTimeout(ctx, inspectTimeout)
	defer cancel()
	pinned, err := s.isPinned(ctx, v)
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

// inspect returns the problems of a website that depend only on its content. Other content has
// none. [Sites.relevantWarnings] hides those that a name's settings solve.
func (s *Sites) inspect(ctx context.Context, v keys.SiteVersion) []keys.SiteWarning {
	ctx, cancel := context.WithTimeout(blocks.ForReader(ctx), inspectTimeout)
	defer cancel()
	folder, err := unixfs.NewDirectoryFromNode(s.o.DAG, s.root(ctx, v))
	if err != nil || v.Path != "" {
		return nil
	}
	warnings := s.inspectRules(ctx, folder)
	site := s.scanFolder(ctx, folder, true)
	if site.complete && len(site.files) == 0 {
		warnings = append(warnings, keys.SiteWarning{Kind: api.WarnEmpty,
			Text: "the folder has no files, so visitors see nothing"})
	}
	warnings = append(warnings, s.inspectPaths(ctx, folder, site.home)...)
	warnings = append(warnings, s.inspectHosts(ctx, folder, site.home)...)
	_, err = folder.Find(ctx, website.FallbackPage)
	hasFallback := err == nil
	if !v.SPA && (hasFallback || site.isApp()) && !s.hasCatchAll(ctx, folder) {
		warnings = append(warnings, keys.SiteWarning{File: homeFile, Kind: api.WarnSPA,
			Text: "this looks like a single-page app. If it has routes, a reload of one returns 404 " +
				"until you mark it as such: underlay publish --spa"})
	}
	return warnings
}

// inspectRules returns the mistakes in the rule files of a website.
func (s *Sites) inspectRules(ctx context.Context, folder unixfs.Directory) []keys.SiteWarning {
	var all []keys.SiteWarning
	for _, file := range []string{website.RedirectsFile, website.HeadersFile} {
		text, err := s.readFile(ctx, folder, file, website.MaxSize+1)
		var mistakes []website.Mistake
		switch {
		case errors.Is(err, fs.ErrNotExist):
		case err != nil:
			mistakes = []website.Mistake{{Reason: "cannot be read: " + err.Error()}}
		default:
			mistakes = website.Check(file, text)
		}
		for _, m := range mistakes[:min(len(mistakes), maxWarnings)] {
			w := keys.SiteWarning{File: file, Line: m.Line, Text: fmt.Sprintf("%.200s", m.Reason)}
			switch {
			case m.Exposes:
				w.Kind = api.WarnUnprotected
			case m.Line == 0:
				w.Kind = api.WarnUnreadableRules
			}
			all = append(all, w)
		}
	}
	return all
}

// hasCatchAll reports whether a rule of a website matches all paths.
func (s *Sites) hasCatchAll(ctx context.Context, folder unixfs.Directory) bool {
	text, _ := s.readFile(ctx, folder, website.RedirectsFile, website.MaxSize+1) // see inspectRules
	rules, _ := website.ParseRedirects(text)
	return slices.ContainsFunc(rules, func(r website.Redirect) bool {
		_, matches := r.Target("/any/other/path")
		return matches
	})
}

// readFile returns the start of a file in a folder. The error is fs.ErrNotExist if there is none.
func (s *Sites) readFile(ctx context.Context, folder unixfs.Directory, name string,
	limit int64) ([]byte, error) {
	node, err := folder.Find(ctx, name)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	reader, err := damage.Read(ctx, s.o.DAG, node, 0, limit)
	if err != nil {
		return nil, err
	}
	return io.ReadAll(reader)
}

// publicWarnings converts stored warnings to the type of the API.
func publicWarnings(stored []keys.SiteWarning) (public []api.Warning) {
	for _, w := range stored {
		public = append(public, api.Warning{File: w.File, Line: w.Line, Text: w.Text, Kind: w.Kind,
			Breaks: w.Kind == api.WarnEmpty || w.Kind == api.WarnUnreadableRules ||
				w.Kind == api.WarnUnprotected})
	}
	return public
}
