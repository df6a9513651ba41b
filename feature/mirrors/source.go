package mirrors

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/boxo/ipld/unixfs"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"

	"github.com/underlay/underlay/feature/mirrors/pages"
	"github.com/underlay/underlay/feature/moves/pinlist"
	"github.com/underlay/underlay/internal/httperr"
	"github.com/underlay/underlay/internal/human"
	"github.com/underlay/underlay/internal/webget"
)

var (
	errUnchanged = errors.New("the source is unchanged")
	errEmpty     = errors.New("the source is empty")
)

// listing is the content of a source at one moment.
type listing struct {
	version string
	roots   []*piece
	list    *piece   // the published list itself; may be nil
	invalid failures // the items that name no content
	notes   []string // about content that the source mentions, but that is not among the roots
	most    int      // the limit of items
}

// addItem takes only the CID, the mode, the size and the name of an item.
func (l *listing) addItem(e pinlist.Entry) error {
	if pinlist.IsOptionError(e.Err) {
		e.Err = nil
	}
	c, err := e.Root()
	if err == nil && !c.Defined() {
		err = errors.New("a mirror needs a CID, and reads no CAR files")
	}
	if err != nil {
		l.invalid.add(fmt.Errorf("%s of the list: %w", e.Place(), err))
		return l.checkLength()
	}
	return l.add(pages.Entry{Cid: c, Name: e.Name, Direct: e.Mode == clusterapi.PinModeDirect,
		Size: e.Size})
}

func (l *listing) add(e pages.Entry) error {
	root := content{Cid: e.Cid, Label: labelOf(e.Name), Size: sizeHint(e.Cid, e.Size)}
	if e.Direct {
		root.Direct, root.Size = true, minCost // a list may have the size of the whole DAG
	}
	l.roots = append(l.roots, &piece{Root: e.Cid, content: root})
	return l.checkLength()
}

func (l *listing) checkLength() error {
	if len(l.roots)+l.invalid.count > l.most {
		return fmt.Errorf("the list has more than %d items; ask its publisher to divide it", l.most)
	}
	return nil
}

// readSource returns the roots of the source, or errUnchanged if it has the known version.
func (rf *refresh) readSource(ctx context.Context, known string) (l *listing, err error) {
	l = &listing{most: rf.bounds.pieces}
	if isURL(rf.record.Source) {
		err = rf.readURL(ctx, rf.newListTransport(), l, known)
	} else {
		err = rf.readPath(ctx, l, known)
	}
	switch {
	case err != nil:
		return nil, err
	case l.version == known:
		return nil, errUnchanged
	case len(l.roots) > 0:
		return l, nil
	case l.invalid.count > 0:
		return nil, fmt.Errorf("the source is no list of pins: %w", l.invalid.first)
	}
	return nil, errEmpty
}

func (rf *refresh) readPath(ctx context.Context, l *listing, known string) error {
	c, err := rf.resolve(ctx)
	if err != nil {
		return err
	}
	if l.version = c.String(); l.version == known {
		return nil
	}
	dag := rf.reader.below(c)
	node, err := dag.Get(ctx, c)
	if err != nil || isEmpty(node) {
		return err
	}
	root := &piece{Root: c, content: content{Cid: c, Label: "/", Size: claimedSize(node)}}
	if !pages.IsList(node) {
		l.roots = []*piece{root}
		if isListFile(ctx, dag, node) {
			l.noteListFile(rf.record.Source)
		}
		return nil
	}
	root.Label, root.List, root.position = "the list", true, beforeRing
	l.list = root
	if err := pages.Read(ctx, dag, node, rf.bounds.readBytes, l.add); err != nil {
		return fmt.Errorf("read the list %s: %w", c, err)
	}
	return nil
}

// isEmpty reports whether a root is an empty file or folder.
func isEmpty(node ipld.Node) bool {
	if node.Cid().Type() == cid.Raw {
		return len(node.RawData()) == 0
	}
	file, err := unixfs.ExtractFSNode(node)
	return err == nil && len(node.Links()) == 0 && (file.IsDir() || file.FileSize() == 0)
}

// readURL reads a list from the web. Its version is its hash, followed by its ETag.
func (rf *refresh) readURL(ctx context.Context, web *listTransport, l *listing,
	known string) error {
	header := make(http.Header)
	if _, etag, _ := strings.Cut(known, " "); etag != "" {
		header.Set("If-None-Match", etag)
	}
	client := &http.Client{Transport: web}
	body, hasNextPage, err := webget.GetList(ctx, client, rf.record.Source, header)
	if known != "" && httperr.Status(err) == http.StatusNotModified {
		return errUnchanged
	}
	if err != nil {
		return fmt.Errorf("read the list: %w", err)
	}
	defer body.Close()
	hash, bounded := sha256.New(), &io.LimitedReader{R: body, N: rf.bounds.readBytes + 1}
	omitted, err := pinlist.ReadWithOmissions(io.TeeReader(bounded, hash), l.addItem)
	if bounded.N == 0 {
		return fmt.Errorf("the list is larger than %s", human.Size(uint64(rf.bounds.readBytes)))
	}
	if err != nil {
		return fmt.Errorf("read the list: %w", err)
	}
	if hasNextPage {
		omitted.Pages = pinlist.LinkedPage
	}
	l.noteOmissions(omitted)
	l.version = fmt.Sprintf("%x %.200s", hash.Sum(nil), web.etag)
	return nil
}

// listTransport carries the request for one list, and its redirects.
type listTransport struct {
	restricted http.RoundTripper
	exempt     http.RoundTripper // for the host and port of the first request; may be nil
	host, etag string
}

func (rf *refresh) newListTransport() *listTransport {
	web := &listTransport{restricted: webget.NewClient(rf.peer.Options().Dials).Transport}
	if rf.record.AnyAddress {
		web.exempt = webget.NewClientWithTimeout(nil, webget.DefaultIdleTimeout).Transport
	}
	return web
}

// RoundTrip implements http.RoundTripper.
func (t *listTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	if t.host == "" {
		t.host = r.URL.Host
	}
	via := t.restricted
	if t.exempt != nil && r.URL.Host == t.host {
		via = t.exempt
	}
	r = r.Clone(r.Context())
	r.Close = true
	r.Header.Del("Referer") // it has the query of the source
	resp, err := via.RoundTrip(r)
	if err == nil {
		t.etag = resp.Header.Get("ETag")
	}
	return resp, err
}
