package week

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
)

// maintenance is garbage collection and rebalancing. Neither may change what any account sees.
type maintenance struct {
	stateless
	admin caller
}

func newMaintenance(a *account) feature { return &maintenance{admin: a.admin} }

func (f *maintenance) steps() []step { return []step{{4, f.collect}, {1, f.rebalance}} }

func (f *maintenance) collect() {
	if f.admin.chance(50) {
		f.attempt("collect all peers", collectAll)
		return
	}
	f.attempt("collect one peer", collectOne)
}

func collectOne(p peer) error { return errorOf(p.RPCOn(p.Name, "repo/gc")) }
func collectAll(p peer) error { return errorOf(p.RPC("repo/gc")) }

func (f *maintenance) rebalance() {
	if f.admin.copies == everyPeer {
		return
	}
	f.attempt("rebalance", func(p peer) error {
		moves, err := p.Do(http.MethodPost, "/pins/rebalance")
		for line := range strings.Lines(string(moves)) {
			f.admin.journal.count("(moved)")
			f.admin.notef("move %s", line)
		}
		return err
	})
}

// attempt sends a request once. It may fail, because it needs peers that may be down.
func (f *maintenance) attempt(what string, request func(peer) error) {
	through, err := f.admin.try(request)
	f.admin.record(what, through, err)
}

// emptyFolder is the root of a tree without files, as `refs local` shows it.
const emptyFolder = "bafkreiczsscdsbs7ffqz55asqdf3smv6klcw3gofszvwlyarci47bgf354"

// awaitNoBlocks collects garbage until no peer has a block. Holders drop their local pins in the
// background.
func (r *run) awaitNoBlocks() {
	o := r.operator
	o.throughEachPeer(func() {
		o.until("no block is left at the end", func() error {
			left, through := query(o, "blocks after a collection", collectAndList)
			if len(left) > 0 {
				return fmt.Errorf("%s has %d, such as %v", through, len(left), left[:min(3, len(left))])
			}
			return nil
		})
	})
}

// collectAndList returns the blocks that a collection leaves on the peer.
func collectAndList(p peer) (left []string, err error) {
	if err := collectOne(p); err != nil {
		return nil, err
	}
	refs, err := p.RPCOn(p.Name, "refs/local")
	if err != nil {
		return nil, err
	}
	for line := range strings.Lines(refs) {
		var block struct{ Ref, Err string }
		if err := json.Unmarshal([]byte(line), &block); err != nil {
			return nil, err
		}
		if block.Ref != emptyFolder {
			left = append(left, block.Ref+block.Err)
		}
	}
	return left, nil
}
