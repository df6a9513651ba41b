package content

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/ipfs/boxo/ipld/merkledag"
	"github.com/ipfs/boxo/ipld/unixfs/hamt"
	"github.com/ipfs/boxo/path"
	"github.com/ipfs/boxo/path/resolver"
	"github.com/ipfs/boxo/retrieval"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"

	"github.com/underlay/underlay/gateway/hot"
	"github.com/underlay/underlay/gateway/pages"
)

// errNoLink means that a path certainly does not exist. A missing block is a different error.
var errNoLink = errors.New("no link")

// place is the end of a path.
type place struct {
	below  []string
	roots  []cid.Cid // one for each part of the path
	inside bool      // the path ends within a block of structured data
	*hot.Node
}

func (p place) cid() cid.Cid { return p.roots[len(p.roots)-1] }

// header returns the headers common to all responses for the place.
func (p place) header() http.Header {
	roots := make([]string, len(p.roots))
	for i, id := range p.roots {
		roots[i] = id.String()
	}
	return http.Header{"X-Ipfs-Roots": {strings.Join(roots, ",")},
		"Etag": {`"` + roots[len(roots)-1] + `"`}}
}

// allowed returns an error if a path is denied below the root or below any address of the name.
// A rule for a decoded path covers the percent-encoded one; see walkStored.
func (v *visit) allowed(below []string) error {
	rest := strings.Join(append([]string{""}, below...), "/")
	err := v.checkPath(rest)
	if err == nil && strings.Contains(rest, "%") {
		return v.checkPath(decodedPath(below))
	}
	return err
}

func (v *visit) checkPath(rest string) error {
	for _, address := range v.aliases {
		if err := v.o.Policy.Check("/ipns/" + address + rest); err != nil {
			return err
		}
	}
	return v.o.Policy.Check("/" + strings.Join(v.root, "/") + rest)
}

// open returns the content at a path below the root.
func (v *visit) open(below ...string) (place, error) {
	began := time.Now()
	p, err := v.walkStored(below)
	if err == nil {
		err = v.allowed(p.below)
	}
	if err == nil {
		p.Node, err = v.o.Cache.Node(v.ctx, p.cid(), true)
	}
	switch {
	case err == nil && p.Kind == hot.Other: // boxo's handler reads it, and that call counts
	case v.r.Method == http.MethodHead:
		v.meter.called("Head", began, err)
	default:
		v.meter.called("Get", began, err)
	}
	if err != nil {
		return p, fmt.Errorf("failed to resolve %s: %w", v.path, err)
	}
	return p, nil
}

// walk follows a path below the root. It does not read the block at its end. The response
// gets the tags of the path, as far as it exists.
func (v *visit) walk(below []string) (place, error) {
	p := place{below: below, roots: []cid.Cid{v.target.RootCid()}}
	defer v.tags.Write()
	v.tags.AddCID(p.cid(), below...)
	if state := retrieval.StateFromContext(v.ctx); state != nil {
		state.SetPhase(retrieval.PhasePathResolution)
	}
	var within []string // the path since the beginning of the last block
	names := slices.Concat(v.root[2:], below)
	for i, name := range names {
		within = append(within, name)
		next, err := v.step(p.cid(), within)
		if errors.Is(err, errNoLink) {
			above := v.address(below[:max(0, len(below)-len(names)+i)])
			return p, pages.Missing(fmt.Errorf("%w named %q under %s", err, name, p.cid()), name, above)
		}
		if err != nil {
			return p, err
		}
		p.inside = next == p.cid()
		if !p.inside {
			within = nil
		}
		p.roots = append(p.roots, next)
		v.tags.AddCID(next)
	}
	return p, v.o.Policy.CheckBlock(p.cid())
}

// step returns the block to which a path within one block leads.
func (v *visit) step(from cid.Cid, within []string) (cid.Cid, error) {
	n, err := v.o.Cache.Node(v.ctx, from, true)
	if err != nil {
		return cid.Undef, err
	}
	var link *ipld.Link
	switch {
	case n.Kind == hot.Other:
		link, err = v.field(from, within)
	case n.Kind != hot.Directory:
		err = errNoLink
	case n.Fanout == 0:
		link, err = n.Links.GetNodeLink(within[0])
	default:
		var shard *hamt.Shard
		shard, err = hamt.NewHamtFromDag(v.dag, n.Links)
		if err == nil {
			link, err = shard.Find(v.ctx, within[0])
		}
	}
	// Only the bare os.ErrNotExist is about the name. A wrapped one may come from the disk.
	if err == os.ErrNotExist || errors.Is(err, merkledag.ErrLinkNotFound) ||
		errors.Is(err, &resolver.ErrNoLink{}) {
		err = errNoLink
	}
	if err != nil {
		return cid.Undef, err
	}
	return link.Cid, nil
}

// field follows a path in structured data.
func (v *visit) field(from cid.Cid, within []string) (*ipld.Link, error) {
	joined, err := path.Join(path.FromCid(from), within...)
	if err != nil {
		return nil, err
	}
	p, err := path.NewImmutablePath(joined)
	if err != nil {
		return nil, err
	}
	found, err := v.o.Backend.ResolvePath(v.ctx, p)
	if err != nil {
		return nil, err
	}
	return &ipld.Link{Cid: found.LastSegment.RootCid()}, nil
}

const (
	// atOnce is how many blocks of a directory are read concurrently.
	atOnce = 16
	// mostLinks bounds the entries and shards that a request reads from one directory.
	mostLinks = 250_000
	// entriesMemory bounds the memory for the entries that all requests hold, for a host of 4 GiB.
	entriesMemory = 200 << 20
)

var errTooMany = errors.New("the directory has too many entries")

// hold reserves memory for an entry that is kept until the request finishes.
func (v *visit) hold(name string) error { return v.reserve(int64(400 + 4*len(name))) }

func (v *visit) reserve(size int64) error {
	if !v.memory.TryAcquire(size) {
		return refuse(http.StatusTooManyRequests, "this gateway is listing too many directories already")
	}
	v.held += size
	return nil
}

// eachEntry calls f for the entries of a directory, in any order, until f fails.
func (v *visit) eachEntry(ctx context.Context, dir *hot.Node, f func(ipld.Link) error) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	prefix := 0 // length of the shard index that precedes a link's name
	if dir.Fanout > 0 {
		prefix = len(fmt.Sprintf("%X", dir.Fanout-1))
	}
	var shards []cid.Cid
	for links, seen := dir.Links.Links(), 0; ; {
		for _, l := range links {
			seen++
			if seen > max(mostLinks, 2*v.o.Entries) {
				return errTooMany
			}
			if prefix > 0 && len(l.Name) <= prefix {
				shards = append(shards, l.Cid)
			} else if err := f(ipld.Link{Name: l.Name[prefix:], Size: l.Size, Cid: l.Cid}); err != nil {
				return err
			}
		}
		if len(shards) == 0 {
			return nil
		}
		rest := max(0, len(shards)-atOnce)
		links = nil
		for found := range v.dag.GetMany(ctx, shards[rest:]) {
			if found.Err != nil {
				return refuse(http.StatusBadGateway, "read a part of the directory: %w", found.Err)
			}
			links = append(links, found.Node.Links()...)
		}
		shards = shards[:rest]
		if ctx.Err() != nil {
			return ctx.Err()
		}
	}
}
