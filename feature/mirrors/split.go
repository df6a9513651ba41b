package mirrors

import (
	"context"
	"fmt"
	"slices"

	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"

	"github.com/underlay/underlay/internal/human"
	"github.com/underlay/underlay/internal/syncs"
)

const (
	// readWorkers is the number of blocks that the leader reads at the same time.
	readWorkers = 32
	// shortList is the length up to which a mirror with a part looks up the sizes that a list omits.
	shortList = 200
	// maxFalseHints is the number of blocks without the claimed size after which a split ends.
	maxFalseHints = 32
)

// splitter turns the roots of a source into the pieces of the ring. The result does not depend on
// the mirror's limit or claims, so mirrors with agreed parts get the same ring.
type splitter struct {
	*refresh
	seen         map[pieceKey]bool
	opened, ring []*piece
	falseHints   int
}

type pieceKey struct {
	cid    cid.Cid
	direct bool
}

// split opens each dag-pb block whose links claim more than a piece.
func (rf *refresh) split(ctx context.Context, roots []*piece) (opened, ring []*piece, _ error) {
	s := splitter{refresh: rf, seen: make(map[pieceKey]bool)}
	for level := s.sortOut(roots, rf.record.Part != "" && len(roots) <= shortList); len(level) > 0; {
		var next []*piece
		for some := range slices.Chunk(level, readWorkers) {
			large, err := s.openAll(ctx, some)
			if err != nil {
				return nil, nil, err
			}
			next = append(next, large...)
		}
		level = next
	}
	return s.opened, s.ring, nil
}

// sortOut adds small pieces to the ring, and returns those to read. Equal pieces count once.
func (s *splitter) sortOut(pieces []*piece, readUnsized bool) (large []*piece) {
	for _, p := range pieces {
		key := pieceKey{p.Cid, p.Direct}
		switch {
		case s.seen[key]:
		case p.Size == 0 && readUnsized, p.Cid.Type() == cid.DagProtobuf &&
			exceeds(p.Size, s.record.Piece):
			large = append(large, p)
		default:
			s.ring = append(s.ring, p)
		}
		s.seen[key] = true
	}
	return large
}

// exceeds reports whether content is too large for one piece. It allows for the overhead of links,
// because importers build subtrees with exactly 1 GiB of data.
func exceeds(size, piece uint64) bool { return size > piece+piece/100 }

// withoutTolerance returns the size of a piece that all content above bytes exceeds.
func withoutTolerance(bytes uint64) uint64 { return bytes - (bytes+100)/101 }

// openAll opens the pieces that are as large as claimed, and returns their large children.
func (s *splitter) openAll(ctx context.Context, some []*piece) (large []*piece, _ error) {
	if s.falseHints >= maxFalseHints {
		s.ring = append(s.ring, some...)
		return nil, nil
	}
	nodes, err := s.readAll(ctx, some, s.bounds.readBytes)
	if err != nil {
		return nil, err
	}
	for i, node := range nodes {
		p := some[i]
		if node == nil {
			s.ring = append(s.ring, p)
			continue
		}
		if size := claimedSize(node); len(node.Links()) == 0 || !exceeds(size, s.record.Piece) {
			if p.Size > 0 {
				s.falseHints++
			}
			p.Size = size
			s.ring = append(s.ring, p)
			continue
		}
		block, children := p.open(node)
		block.position = beforeRing
		s.opened = append(s.opened, block)
		large = append(large, s.sortOut(children, false)...)
		if p.depth >= s.bounds.depth {
			return nil, s.tooDeep(p)
		}
		if len(s.seen) > s.bounds.pieces {
			return nil, s.tooManyPieces()
		}
	}
	return large, nil
}

func (rf *refresh) tooDeep(p *piece) error {
	return fmt.Errorf("%s cannot be split within %d levels, as happens with a long linked log; such "+
		"content must be complete and fit into one piece, so mirror it with a --piece of its size and "+
		"a --max of %d times that, or pin it", p.Root, rf.bounds.depth, limitShares+1)
}

func (rf *refresh) tooManyPieces() error {
	return fmt.Errorf("the source has more than %d pieces; mirror it with a larger --piece, or "+
		"mirror its folders", rf.bounds.pieces)
}

// readAll returns the first block of each piece, or nil for a piece that the refresh must skip. It
// fails once the refresh has read more than so many bytes.
func (rf *refresh) readAll(ctx context.Context, pieces []*piece, most int64) ([]ipld.Node, error) {
	type result struct {
		node ipld.Node
		err  error
		late lateBlock
	}
	// The ring depends on these blocks, so they get more time than others.
	group := rf.newSearchGroup(patience{max(rf.patience.Least, searchPatience), rf.patience.First})
	results := syncs.Parallel(pieces, func(p *piece) (r result) {
		if rf.skipped[p.Cid] == nil {
			r.node, r.err = rf.reader.below(p.Root).getWith(ctx, p.Cid,
				group.downloader(func(b lateBlock) { r.late = b }))
		}
		return r
	})
	if err := context.Cause(ctx); err != nil {
		return nil, err
	}
	rf.notePace(group.pace())
	nodes := make([]ipld.Node, len(pieces))
	for i, r := range results {
		switch nodes[i] = r.node; {
		case r.node != nil:
			rf.bytesRead += int64(len(r.node.RawData()))
		case r.late.Cid.Defined():
			rf.noteHole(r.late)
		case r.err != nil:
			rf.skip(pieces[i].Cid, r.err)
		}
		if p := pieces[i]; rf.isHole(p.Cid) {
			rf.unread, rf.unreadLinks = append(rf.unread, p), rf.unreadLinks || !isRaw(p.Cid)
		}
	}
	if rf.bytesRead > most {
		return nil, fmt.Errorf("the source has more than %s above its pieces; mirror it with a larger "+
			"--piece", human.Size(uint64(most)))
	}
	return nodes, nil
}
