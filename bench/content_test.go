package bench

import (
	"bytes"
	"testing"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/multiformats/go-multihash"
	"golang.org/x/sync/errgroup"

	"github.com/underlay/underlay/test/testkit"
)

// blockSize is the size of pinned blocks. They are small, so that pins are measured and not disks.
const blockSize = 256

// inlineCIDs returns n CIDs that contain their content, so every node has it without a stored
// block.
func inlineCIDs(n int) []string {
	cids := make([]string, n)
	for i := range cids {
		cids[i] = testkit.RawBlock(multihash.IDENTITY, testkit.RandomBytes(34)).Cid().String()
	}
	return cids
}

// importBlocks stores n random blocks on every host of a side and returns their CIDs.
func (s *side) importBlocks(b *testing.B, n int) []string {
	b.Helper()
	car, cids := newArchive(n)
	var g errgroup.Group
	for _, h := range s.hosts {
		g.Go(func() error {
			_, err := s.upload(h.rpc+"/api/v0/dag/import?pin-roots=false", bytes.NewReader(car))
			return err
		})
	}
	if err := g.Wait(); err != nil {
		b.Fatalf("import blocks into %s: %v", s.name, err)
	}
	return cids
}

// newArchive returns a CAR file with n random blocks, and their CIDs.
func newArchive(n int) (car []byte, cids []string) {
	var all []blocks.Block
	for range n {
		block := testkit.RawBlock(multihash.SHA2_256, testkit.RandomBytes(blockSize))
		all, cids = append(all, block), append(cids, block.Cid().String())
	}
	return testkit.CAR([]cid.Cid{all[0].Cid()}, all), cids
}
