package mirrors

import (
	"fmt"
	"maps"
	"testing"
	"time"

	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/test/testkit"
)

// version is an archive on one day.
type version struct {
	root   ipld.Node
	blocks blockSet
	absent ipld.Node // a new block that arrives only on the next day; may be nil
}

// year is the model of an archive with a version for each day.
type year struct {
	*archive
	versions []version
	lost     blockSet // for good
	keepDays int
}

// Five agreed parts, which have twice the archive's last size together, and one mirror with plenty
// of room follow each shape. The usual run is a short year.
func TestYearOfVersions(t *testing.T) {
	first, count := testkit.Seeds(t, 1, 1)
	for seed := first; seed < first+count; seed++ {
		for name, build := range map[string]shape{"folders": folders(4, 10), "packages": packages,
			"sharded": sharded(32, 500, 1, 6000), "dag-cbor": cborRecords(false)} {
			t.Run(fmt.Sprint(name, " with the seed ", seed), func(t *testing.T) {
				y := year{archive: newFixture(t).newArchive(seed), keepDays: testkit.Scaled(3, 30)}
				y.m.bounds.stallTime = minPatience
				y.build(build, testkit.Scaled(8, 365))
				y.run()
			})
		}
	}
}

// build loses one in a hundred raw blocks, and delays a block with links every few days.
func (y *year) build(build shape, days int) {
	y.lost = make(blockSet)
	next, known := build(y.archive), make(blockSet)
	for today := range days {
		v := version{root: next()}
		v.blocks = y.blocksOf(v.root, nil)
		delays := today < days-1 && y.random.IntN(5) == 0
		for _, c := range v.blocks.sorted() {
			switch {
			case known[c] > 0 || c == v.root.Cid():
			case isRaw(c) && y.random.IntN(100) == 0:
				y.lost[c] = v.blocks[c]
			case !isRaw(c) && delays:
				v.absent = y.nodes[c]
			}
		}
		maps.Copy(known, v.blocks)
		y.versions = append(y.versions, v)
	}
	for c := range y.lost {
		y.lose(y.nodes[c])
	}
}

func (y *year) run() {
	last := y.versions[len(y.versions)-1]
	living := maps.Clone(last.blocks)
	maps.DeleteFunc(living, func(c cid.Cid, _ int) bool { return y.lost[c] > 0 })
	size := living.bytes()
	served := y.blocksOf(last.root, y.follow(api.MirrorRequest{Max: "100MB"}))
	if served.bytes() != size {
		y.Errorf("the large mirror serves %d of %d bytes", served.bytes(), size)
	}
	// With small pieces the changed ones move on the ring, as in an archive above 1 GiB.
	for _, piece := range testkit.Scaled([]string{"500KB"}, []string{"500KB", "1GiB"}) {
		covered := make(blockSet)
		for part := 1; part <= 5; part++ {
			served := y.blocksOf(last.root, y.follow(api.MirrorRequest{Piece: piece,
				Part: fmt.Sprint(part, "/5"), Max: bytesText(size * 2 / 5)}))
			if served.bytes() < size/4 {
				y.Errorf("part %d serves only %d of %d bytes", part, served.bytes(), size)
			}
			maps.Copy(covered, served)
		}
		y.Logf("five agreed parts with pieces of %s cover %.1f %%", piece,
			100*float64(covered.bytes())/float64(size))
	}
}

// follow runs one mirror through the year, and returns its last blocks. The fixture checks the
// limit.
func (y *year) follow(q api.MirrorRequest) (pinned blockSet) {
	defer y.remove()
	q.Source, q.KeepFor = y.url, fmt.Sprint(y.keepDays, "d")
	lastListed := make(map[cid.Cid]int)
	var got api.Mirror
	for today, v := range y.versions {
		for c := range v.blocks {
			lastListed[c] = today
		}
		before := pinned
		got = y.showVersion(v, q)
		pinned = y.pinned()
		var pushedOut uint64
		for c, size := range before {
			switch since := today - lastListed[c]; {
			case pinned[c] > 0:
			case since == 0:
				pushedOut += uint64(size)
			case since <= y.keepDays:
				y.Fatalf("on day %d, %s is gone after %d days: %+v", today, c, since-1, got)
			}
		}
		// A day drops few blocks, and holes may postpone their end.
		if pushedOut > got.Max/limitShares || got.Held.Pieces > len(v.blocks) ||
			got.Dropped.Pieces > 10*(y.keepDays+5) {
			y.Fatalf("on day %d, %d bytes are pushed out of %+v", today, pushedOut, got)
		}
		y.pass(day + time.Minute)
	}
	y.Logf("part %q of %d blocks: %+v", q.Part, len(y.versions[len(y.versions)-1].blocks),
		got.MirrorTotals)
	return pinned
}

func (y *year) showVersion(v version, q api.MirrorRequest) api.Mirror {
	if v.absent != nil {
		y.lose(v.absent)
		defer func() { testkit.Must(y, y.origin.Add(y.ctx, v.absent)) }()
	}
	y.serveText(v.root.Cid().String() + " archive")
	return y.start(q)
}
