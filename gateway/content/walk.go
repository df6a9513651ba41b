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

// resolvedPath is a path with the CIDs along it and the node at its end.
type resolvedPath struct {
	subpath []string
	roots   []cid.Cid // one for each part of the path
	inBlock bool      // the path ends within a block of structured data
	*hot.Node
}

func (p resolvedPath) cid() cid.Cid { return p.roots[len(p.roots)-1] }

// header returns the headers common to all responses for the path.
func (p resolvedPath) header() http.Header {
	roots := make([]string, len(p.roots))
	for i, id := range p.roots {
		roots[i] = id.String()
	}
	return http.Header{"X-Ipfs-Roots": {strings.Join(roots, ",")},
		"Etag": {`"` + roots[len(roots)-1] + `"`}}
}

// checkDenied returns an error if a path is denied below the root or below any address of the name.
func (cr *contentRequest) checkDenied(subpath []string) error {
	for denied := cr.deniedForm(subpath); denied != ""; denied = cr.deniedForm(subpath) {
		if err := cr.o.Policy.Check(denied); err != nil { // or the rules have just changed
			return err
		}
	}
	return nil
}

// deniedForm returns a denied form of a path, or "". A rule for a decoded path covers the
// percent-encoded one; see walkStored.
func (cr *contentRequest) deniedForm(subpath []string) string {
	rest := strings.Join(append([]string{""}, subpath...), "/")
	denied := cr.deniedAddress(rest)
	if denied == "" && strings.Contains(rest, "%") {
		return cr.deniedAddress(decodedPath(subpath))
	}
	return denied
}

func (cr *contentRequest) deniedAddress(rest string) string {
	for _, address := range cr.aliases {
		if named := "/ipns/" + address + rest; cr.o.Policy.Denies(named) {
			return named
		}
	}
	if direct := "/" + strings.Join(cr.root, "/") + rest; cr.o.Policy.Denies(direct) {
		return direct
	}
	return ""
}

// open returns the content at a path below the root.
func (cr *contentRequest) open(subpath ...string) (resolvedPath, error) {
	began := time.Now()
	p, err := cr.walkStored(subpath)
	if err == nil {
		err = cr.checkDenied(p.subpath)
	}
	if err == nil {
		p.Node, err = cr.o.Cache.Node(cr.ctx, p.cid(), true)
	}
	switch {
	case err == nil && p.Kind == hot.Other: // boxo's handler reads it, and that call counts
	case cr.r.Method == http.MethodHead:
		cr.meter.observeCall("Head", began, err)
	default:
		cr.meter.observeCall("Get", began, err)
	}
	if err != nil {
		return p, fmt.Errorf("failed to resolve %s: %w", cr.path, err)
	}
	return p, nil
}

// walk follows a path below the root. It does not read the block at its end. The response
// gets the tags of the path, as far as it exists.
func (cr *contentRequest) walk(subpath []string) (resolvedPath, error) {
	p := resolvedPath{subpath: subpath, roots: []cid.Cid{cr.target.RootCid()}}
	defer cr.tags.Write()
	cr.tags.AddCID(p.cid(), subpath...)
	if state := retrieval.StateFromContext(cr.ctx); state != nil {
		state.SetPhase(retrieval.PhasePathResolution)
	}
	var within []string // the path since the beginning of the last block
	names := slices.Concat(cr.root[2:], subpath)
	for i, name := range names {
		within = append(within, name)
		next, err := cr.step(p.cid(), within)
		if errors.Is(err, errNoLink) {
			above := cr.address(subpath[:max(0, len(subpath)-len(names)+i)])
			return p, pages.Missing(fmt.Errorf("%w named %q under %s", err, name, p.cid()), name, above)
		}
		if err != nil {
			return p, err
		}
		p.inBlock = next == p.cid()
		if !p.inBlock {
			within = nil
		}
		p.roots = append(p.roots, next)
		cr.tags.AddCID(next)
	}
	return p, cr.o.Policy.CheckBlock(p.cid())
}

// step returns the block to which a path within one block leads.
func (cr *contentRequest) step(from cid.Cid, within []string) (cid.Cid, error) {
	n, err := cr.o.Cache.Node(cr.ctx, from, true)
	if err != nil {
		return cid.Undef, err
	}
	var link *ipld.Link
	switch {
	case n.Kind == hot.Other:
		link, err = cr.field(from, within)
	case n.Kind != hot.Directory:
		err = errNoLink
	case n.Fanout == 0:
		link, err = n.Links.GetNodeLink(within[0])
	default:
		var shard *hamt.Shard
		shard, err = hamt.NewHamtFromDag(cr.dag, n.Links)
		if err == nil {
			link, err = shard.Find(cr.ctx, within[0])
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
	return link.Cid, checkHash(link.Cid)
}

// field follows a path in structured data.
func (cr *contentRequest) field(from cid.Cid, within []string) (*ipld.Link, error) {
	joined, err := path.Join(path.FromCid(from), within...)
	if err != nil {
		return nil, err
	}
	p, err := path.NewImmutablePath(joined)
	if err != nil {
		return nil, err
	}
	found, err := cr.o.Backend.ResolvePath(cr.ctx, p)
	if err != nil {
		return nil, err
	}
	return &ipld.Link{Cid: found.LastSegment.RootCid()}, nil
}

const (
	// parallelReads is how many blocks of a directory are read concurrently.
	parallelReads = 16
	// maxLinks bounds the entries and shards that a request reads from one directory.
	maxLinks = 250_000
	// entriesMemory bounds the memory for the entries that all requests hold, for a host of 4 GiB.
	entriesMemory = 200 << 20
)

var errTooMany = errors.New("the directory has too many entries")

// reserveEntry reserves memory for an entry that is kept until the request finishes.
func (cr *contentRequest) reserveEntry(name string) error {
	return cr.reserve(int64(400 + 4*len(name)))
}

func (cr *contentRequest) reserve(size int64) error {
	if !cr.memory.TryAcquire(size) {
		return refuse(http.StatusTooManyRequests, "this gateway is listing too many directories already")
	}
	cr.reserved += size
	return nil
}

// eachEntry calls f for the entries of a directory, in any order, until f fails.
func (cr *contentRequest) eachEntry(ctx context.Context, dir *hot.Node,
	f func(ipld.Link) error) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	prefix := 0 // length of the shard index that precedes a link's name
	if dir.Fanout > 0 {
		prefix = len(fmt.Sprintf("%X", dir.Fanout-1))
	}
	var shards []cid.Cid // a stack, because the read-ahead works depth first
	for links, seen := dir.Links.Links(), 0; ; {
		earlier := len(shards)
		for _, l := range links {
			seen++
			if seen > max(maxLinks, 2*cr.o.PageSize) {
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
		slices.Reverse(shards[earlier:])
		rest := max(0, len(shards)-parallelReads)
		var err error
		slices.Reverse(shards[rest:])
		if links, err = cr.linksOfShards(ctx, shards[rest:]); err != nil {
			return err
		}
		shards = shards[:rest]
	}
}

// linksOfShards reads shards concurrently, and returns their links in order. A repeated shard
// counts once.
func (cr *contentRequest) linksOfShards(ctx context.Context,
	shards []cid.Cid) ([]*ipld.Link, error) {
	links := make([][]*ipld.Link, len(shards))
	for found := range cr.dag.GetMany(ctx, shards) {
		if found.Err != nil {
			return nil, refuse(http.StatusBadGateway, "read a part of the directory: %w", found.Err)
		}
		i := max(0, slices.Index(shards, found.Node.Cid()))
		links[i] = append(links[i], found.Node.Links()...)
	}
	return slices.Concat(links...), ctx.Err()
}
