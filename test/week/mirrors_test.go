package week

import (
	"fmt"
	"maps"
	"net/http"
	"slices"

	"github.com/underlay/underlay/api"
)

// mirrors are the account's mirrors. Their sources are files that other resources keep at first.
type mirrors struct {
	*account
	made map[string]mirror // by name
}

type mirror struct {
	splits bool // each block of a file is a piece
	source *content
	pieces map[string]*content // by CID, with the dropped ones
}

func newMirrors(a *account) feature { return &mirrors{a, make(map[string]mirror)} }

func (f *mirrors) steps() []step {
	return []step{{2, f.start}, {3, f.changeSource}, {2, f.removeAny}}
}

// source returns a file to mirror. A tight quota gets none, because the mirror would take its
// pieces at an unknown later time.
func (f *mirrors) source() (*content, bool) {
	file, ok := f.held()
	return file, ok && !f.tight()
}

func (f *mirrors) start() {
	file, ok := f.source()
	if !ok {
		return
	}
	m := mirror{splits: f.chance(70), source: file, pieces: make(map[string]*content)}
	r := api.MirrorRequest{Name: f.fresh("mirror"), Source: file.cid, Max: "1GB", Every: "10s"}
	if m.splits {
		r.Piece = fmt.Sprint(chunkSize/2, "B")
	}
	f.insist("start-mirror "+r.Name+" "+file.cid, func(p peer) error {
		return errorOf(p.api.StartMirror(p.ctx, r))
	})
	f.awaitPieces(r.Name, m)
}

// changeSource drops the pieces of a mirror, which either keeps or releases them.
func (f *mirrors) changeSource() {
	name, exists := pick(f.worker, f.made)
	file, ok := f.source()
	if !exists || !ok {
		return
	}
	m, r := f.made[name], api.MirrorRequest{Source: file.cid, KeepFor: "30d"}
	m.source = file
	if f.chance(50) || f.cutsOldPiece(m) {
		r.KeepFor = "0s"
		clear(m.pieces)
	}
	f.insist("change-mirror "+name+" "+file.cid+" "+r.KeepFor, func(p peer) error {
		return errorOf(p.api.ChangeMirror(p.ctx, name, r))
	})
	f.awaitPieces(name, m)
}

// cutsOldPiece reports whether a mirror's source shares a block with another of its whole files.
// The mirror would keep only the difference, in pieces that this model does not predict.
func (f *mirrors) cutsOldPiece(m mirror) bool {
	if m.splits {
		return false
	}
	current := f.blocksOf(m.source)
	for _, old := range m.pieces {
		for cid := range f.blocksOf(old) {
			if old.cid != m.source.cid && current[cid] != nil {
				return true
			}
		}
	}
	return false
}

// piecesOf returns the pieces of a mirror's source.
func (f *mirrors) piecesOf(m mirror) map[string]*content {
	if m.splits {
		return f.blocksOf(m.source)
	}
	return map[string]*content{m.source.cid: m.source}
}

// blocksOf returns the root and the leaves of a file, by CID.
func (f *mirrors) blocksOf(file *content) map[string]*content {
	blocks := map[string]*content{file.cid: file}
	for data := range slices.Chunk(file.data, chunkSize) {
		leaf := f.newFile(data)
		blocks[leaf.cid] = leaf
	}
	return blocks
}

// awaitPieces waits until a mirror has its source. The content is promised only from then on.
func (f *mirrors) awaitPieces(name string, m mirror) {
	held := f.piecesOf(m)
	maps.Copy(m.pieces, held)
	f.made[name] = m
	want := []any{api.MirrorComplete, m.source.cid, len(held), len(m.pieces) - len(held), ""}
	await(f.caller, "state, root, held and dropped pieces of "+name, want,
		func(p peer) ([]any, error) {
			got, err := p.api.Mirror(p.ctx, name)
			return []any{got.State, got.Root, got.Held.Pieces, got.Dropped.Pieces, got.Problem}, err
		})
}

func (f *mirrors) removeAny() {
	if name, ok := pick(f.worker, f.made); ok {
		f.remove(name)
	}
}

func (f *mirrors) remove(name string) {
	f.insist(fmt.Sprint("remove-mirror ", name, " ", sorted(f.made[name].pieces)), func(p peer) error {
		return allow(http.StatusNotFound, errorOf(p.api.RemoveMirror(p.ctx, name)))
	})
	delete(f.made, name)
}

func (f *mirrors) holdings() (all []holding) {
	for _, name := range sorted(f.made) {
		m := f.made[name]
		for _, cid := range sorted(m.pieces) {
			all = append(all, holding{what: "a piece of " + name, content: m.pieces[cid], claim: name,
				direct: m.splits && len(m.pieces[cid].data) > chunkSize})
		}
	}
	return all
}

func (f *mirrors) check() {
	expect(f.caller, "the mirrors of "+f.name, sorted(f.made), func(p peer) (names []string, _ error) {
		all, err := p.api.Mirrors(p.ctx)
		for _, m := range all {
			if f.tenants || m.Account == f.id {
				names = append(names, m.Name)
			}
		}
		return names, err
	})
	for _, name := range sorted(f.made) {
		f.awaitPieces(name, f.made[name])
	}
}

func (f *mirrors) giveTo(other feature) { move(f.made, other.(*mirrors).made) }

func (f *mirrors) clear() {
	for _, name := range sorted(f.made) {
		f.remove(name)
	}
}

func listMirrors(p peer) (lines []string, err error) {
	all, err := p.api.Mirrors(p.ctx)
	for _, m := range all {
		lines = append(lines, fmt.Sprint(m.Name, " ", m.Account, " ", m.Source, " ", m.MirrorTotals))
	}
	return lines, err
}
