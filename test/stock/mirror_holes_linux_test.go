package stock

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ipfs/boxo/ipld/merkledag"
	"github.com/ipfs/boxo/ipld/unixfs"
	blocks "github.com/ipfs/go-block-format"

	"github.com/underlay/underlay/test/testkit"
)

// holeyArchive is a list of files, or of folders with so many files each.
type holeyArchive struct{ files, size, inFolder int }

// BenchmarkMirrorHoles measures how soon a volunteer holds the living files of a stock kubo, when
// all are there and when one in a hundred is lost.
func BenchmarkMirrorHoles(b *testing.B) {
	for _, row := range []struct {
		name string
		holeyArchive
	}{
		{"list", holeyArchive{files: shrunk(b, 10_000), size: 4 << 10}},
		{"albums", holeyArchive{files: shrunk(b, 10_000), size: 20 << 10, inFolder: 10}},
		{"large", holeyArchive{files: shrunk(b, 2000), size: 256 << 10, inFolder: 500}},
	} {
		b.Run(row.name, row.measure)
	}
}

func (a holeyArchive) measure(b *testing.B) {
	n := imitate(b)
	if n == nil {
		return
	}
	n.startDHT(5)
	origin, dir := n.kuboOrigin(), b.TempDir()
	web := n.serveFolder(dir)
	address := "/ip4/" + origin.ip + "/tcp/4001/p2p/" + origin.post("/api/v0/id", nil, "ID")[0]
	for lost := range 2 {
		testkit.Must(b, os.WriteFile(filepath.Join(dir, fmt.Sprint(lost)), a.store(origin, lost), 0o600))
	}
	for round := range 2 * testkit.EnvInt(b, "BENCH_ROUNDS", 3) {
		p, lost := n.homeCluster(1)[0], round%2
		// The origin announces nothing, and only a peered node is asked for unannounced blocks.
		p.post("/api/v0/swarm/peering/add?arg="+address, nil, "")
		p.post("/api/v0/swarm/connect?arg="+address, nil, "")
		began, living := time.Now(), (a.files-a.files*lost/100)*a.size
		p.startMirror(fmt.Sprint(web, "/", lost), 100*gib)
		for int(p.mirror().Held.Bytes) < living {
			if time.Sleep(20 * time.Millisecond); time.Since(began) > fillTimeout {
				b.Fatalf("the mirror is %+v", p.mirror())
			}
		}
		fmt.Printf("%s, %d %% lost: %.2f s for %d pieces\n", b.Name(), lost, time.Since(began).Seconds(),
			p.mirror().Held.Pieces)
		p.run.Stop()
		testkit.Must(b, os.RemoveAll(p.dir))
	}
}

// store stores the archive without some percent of its files, and returns its list.
func (a holeyArchive) store(m *machine, lostPercent int) []byte {
	var list strings.Builder
	var stored []blocks.Block
	folder := unixfs.EmptyDirNode()
	for i := range a.files {
		file := merkledag.NewRawNode(testkit.RandomBytes(a.size))
		if i%100 >= lostPercent {
			stored = append(stored, file)
		}
		if a.inFolder == 0 {
			fmt.Fprintln(&list, file.Cid())
			continue
		}
		if testkit.Must(m.t, folder.AddNodeLink(fmt.Sprint(i), file)); (i+1)%a.inFolder == 0 {
			fmt.Fprintln(&list, folder.Cid())
			stored, folder = append(stored, folder), unixfs.EmptyDirNode()
		}
	}
	for some := range slices.Chunk(stored, 100) {
		m.store(some)
	}
	return []byte(list.String())
}
