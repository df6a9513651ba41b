package rpcdiff

import (
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/multiformats/go-multihash"

	"github.com/underlay/underlay/test/testkit"
)

func carOf(texts ...string) string { return string(testkit.TextCAR(texts...)) }

const absentRoot = "not in the archive"

// partialCar returns a CAR that is missing the block of its root.
func partialCar() string {
	root := testkit.RawBlock(multihash.SHA2_256, []byte(absentRoot)).Cid()
	other := testkit.RawBlock(multihash.SHA2_256, []byte("in the archive"))
	return string(testkit.CAR([]cid.Cid{root}, []blocks.Block{other}))
}
