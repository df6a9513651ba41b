package content

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"
	"golang.org/x/sync/errgroup"

	"github.com/underlay/underlay/gateway/hot"
	"github.com/underlay/underlay/gateway/pages"
	"github.com/underlay/underlay/internal/readahead"
	"github.com/underlay/underlay/internal/request"
)

// listingTimeout bounds each of two optional steps of a listing: reading more entries than it
// shows, to find the first ones, and reading the entries' own blocks.
const listingTimeout = 3 * time.Second

func (cr *contentRequest) pageLocation(p resolvedPath) pages.Location {
	return pages.Location{Path: cr.path.String(), Root: cr.address(nil), Below: p.subpath,
		CID:  p.cid(),
		Host: cr.origin.OwnHost, Website: cr.origin.OwnHost != "" && !cr.origin.Subdomain,
		Title: cr.name.Title}
}

// servePage sends one of the gateway's own pages about content. build may change its header.
func (cr *contentRequest) servePage(p resolvedPath, kind string,
	build func(http.Header) ([]byte, error)) error {
	h := p.header()
	h.Set("Etag", fmt.Sprintf(`"%s-%s_CID-%s"`, kind, cr.o.Pages.DesignHash(cr.name.Title), p.cid()))
	cr.o.Pages.SetPageHeaders(h)
	done, err := cr.checkConditions(h)
	if done {
		return err
	}
	var body []byte
	if cr.r.Method == http.MethodGet {
		body, err = build(h)
		if err != nil {
			return err
		}
		if err := cr.checkAllowance(int64(len(body))); err != nil {
			return err
		}
		h.Set("Content-Length", strconv.Itoa(len(body)))
	}
	cr.setHeader(h)
	_, err = cr.w.Write(body)
	cr.sent.broken = err != nil // the client has gone
	return nil
}

// serveListing sends the listing of a directory.
func (cr *contentRequest) serveListing(dir resolvedPath) error {
	if cr.hasUnknownFormat() {
		return cr.unknownFormat()
	}
	if !cr.path.Mutable() {
		cr.cacheControl = cacheForAWeek
	}
	cr.sent.body = listingBody
	return cr.servePage(dir, "DirIndex", func(h http.Header) ([]byte, error) {
		l := pages.Listing{Location: cr.pageLocation(dir), After: cr.query.Get("after")}
		if err := cr.firstEntries(dir, &l); err != nil {
			return nil, fmt.Errorf("list directory %s: %w", dir.cid(), err)
		}
		var err error
		if l.Size, err = dir.Node.Links.Size(); err != nil {
			return nil, fmt.Errorf("measure directory %s: %w", dir.cid(), err)
		}
		if complete := cr.statEntries(l.Entries); !complete || l.Sample { // a retry may be complete
			h.Del("Etag")
			if !cr.path.Mutable() {
				cr.cacheControl = "public, max-age=60"
			}
		}
		return cr.o.Pages.List(cr.ctx, l)
	})
}

// firstEntries finds the first entries by name. It keeps at most two pages of them in memory.
func (cr *contentRequest) firstEntries(dir resolvedPath, l *pages.Listing) error {
	limit := cmp.Or(cr.o.PageSize, pages.MaxEntries)
	trim := func() {
		slices.SortFunc(l.Entries, func(a, b pages.Entry) int { return strings.Compare(a.Name, b.Name) })
		l.Entries = l.Entries[:min(limit, len(l.Entries))]
	}
	ctx, cancel := context.WithCancel(cr.ctx)
	defer cancel()
	if dir.Fanout > 0 {
		var ahead *readahead.Reader
		ctx, ahead = cr.o.ReadAhead.Start(ctx, readahead.Link{Cid: dir.cid(), Scope: readahead.Shards})
		defer ahead.Close()
		ahead.NoteRead(dir.cid(), dir.Links.RawData())
	}
	enough := time.AfterFunc(time.Hour, cancel)
	defer enough.Stop()
	last := "" // entries after last are not on this page
	seen := 0
	err := cr.eachEntry(ctx, dir.Node, func(link ipld.Link) error {
		seen++
		if seen == limit+1 {
			enough.Reset(listingTimeout)
		}
		if link.Name <= l.After || last != "" && link.Name > last {
			return nil
		}
		l.More = l.More || len(l.Entries) == limit
		l.Entries = append(l.Entries, pages.Entry{Name: link.Name, CID: link.Cid, Size: link.Size})
		if len(l.Entries) == 2*limit {
			trim()
			last = l.Entries[limit-1].Name
		}
		if last != "" && len(link.Name) < 256 {
			return nil // it reuses the memory of a dropped entry
		}
		return cr.reserveEntry(link.Name)
	})
	trim()
	l.Sample = errors.Is(err, errTooMany) || err != nil && ctx.Err() != nil
	if l.Sample {
		return cr.ctx.Err()
	}
	return err
}

// statEntries finds the kinds and exact sizes of entries, and reports whether it had enough time.
func (cr *contentRequest) statEntries(entries []pages.Entry) bool {
	ctx, cancel := context.WithTimeout(cr.ctx, listingTimeout)
	defer cancel()
	ctx, ahead := cr.o.ReadAhead.Start(ctx)
	defer ahead.Close()
	var untyped, typed []*pages.Entry
	for i := range entries {
		e := &entries[i]
		switch e.Type = typeByName(e.Name); {
		case e.CID.Type() != cid.DagProtobuf:
		case e.Type == "":
			untyped = append(untyped, e)
		default:
			typed = append(typed, e)
		}
	}
	unknown := append(untyped, typed...) // likely directories come first
	for _, e := range unknown {
		ahead.Add(readahead.Block(e.CID, e.Size))
	}
	var reading errgroup.Group
	reading.SetLimit(parallelReads)
	for _, e := range unknown {
		if ctx.Err() != nil {
			break
		}
		reading.Go(func() error {
			return request.Run(ctx, func() error { return cr.statEntry(ctx, e) })
		})
	}
	return reading.Wait() == nil && ctx.Err() == nil
}

func (cr *contentRequest) statEntry(ctx context.Context, e *pages.Entry) error {
	n, err := cr.o.Cache.Node(ctx, e.CID, false)
	if err != nil {
		return err
	}
	e.Folder = n.Kind == hot.Directory
	if n.Kind == hot.File {
		e.Size = uint64(n.Size)
	}
	return nil
}
