package policy

import (
	"cmp"

	"github.com/ipfs/boxo/path"
	"github.com/ipfs/go-cid"
)

// Verdict is the result of a check against the lists. The zero value allows the content.
type Verdict struct {
	Denied bool
	Status int    // 410, or 451 for legal reasons
	List   string // name of the list with the rule
	Rule   string // the rule as written in the list
}

// rules are all lists at one moment. They are immutable.
type rules struct {
	lists      []*list // earlier ones have precedence
	status     int     // for lists without a status
	generation uint64
	paths      recent // allowed paths
	blocks     recent // allowed blocks
}

// path returns the verdict on a content path. A path with a denied root is denied.
func (r *rules) path(p path.Path) Verdict {
	if len(r.lists) == 0 {
		return Verdict{}
	}
	text := p.String()
	if r.paths.has(text) {
		return Verdict{}
	}
	s, ok := newSubject(p)
	if !ok {
		return Verdict{}
	}
	return r.first(&r.paths, text, func(l *list) (Verdict, bool) { return l.path(s) })
}

// block returns the verdict on a block, whichever path leads to it.
func (r *rules) block(c cid.Cid) Verdict {
	if len(r.lists) == 0 || r.blocks.has(c.KeyString()) {
		return Verdict{}
	}
	s := &subject{cid: c}
	return r.first(&r.blocks, c.KeyString(), func(l *list) (Verdict, bool) { return l.block(s) })
}

// first returns the verdict of the first list that has one, and caches the key of allowed content.
func (r *rules) first(allowed *recent, key string, ask func(*list) (Verdict, bool)) Verdict {
	for _, l := range r.lists {
		if v, ok := ask(l); ok && v.Denied {
			v.Status = cmp.Or(v.Status, r.status)
			return v
		} else if ok {
			break
		}
	}
	allowed.add(key)
	return Verdict{}
}
