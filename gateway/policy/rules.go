package policy

import (
	"cmp"

	"github.com/ipfs/boxo/path"
	"github.com/ipfs/go-cid"
)

// Result is the result of a check against the lists. The zero value allows the content.
type Result struct {
	Denied bool
	Status int    // 410, or 451 for legal reasons
	List   string // name of the list with the rule
	Rule   string // the rule as written in the list
}

// rules is an immutable snapshot of all denylists.
type rules struct {
	lists      []*list // earlier ones have precedence
	status     int     // for lists without a status
	generation uint64
	paths      stringCache // allowed paths
	blocks     stringCache // allowed blocks
}

// path returns the result for a content path. A path with a denied root is denied.
func (r *rules) path(p path.Path) Result {
	if len(r.lists) == 0 {
		return Result{}
	}
	text := p.String()
	if r.paths.has(text) {
		return Result{}
	}
	s, ok := newCanonicalPath(p)
	if !ok {
		return Result{}
	}
	return r.first(&r.paths, text, func(l *list) (Result, bool) { return l.path(s) })
}

// block returns the result for a block, whichever path leads to it.
func (r *rules) block(c cid.Cid) Result {
	if len(r.lists) == 0 || r.blocks.has(c.KeyString()) {
		return Result{}
	}
	s := &canonicalPath{cid: c}
	return r.first(&r.blocks, c.KeyString(), func(l *list) (Result, bool) { return l.block(s) })
}

// first returns the result of the first list that has one, and caches the key of allowed content.
func (r *rules) first(allowed *stringCache, key string, match func(*list) (Result, bool)) Result {
	for _, l := range r.lists {
		if v, ok := match(l); ok && v.Denied {
			v.Status = cmp.Or(v.Status, r.status)
			return v
		} else if ok {
			break
		}
	}
	allowed.add(key)
	return Result{}
}
