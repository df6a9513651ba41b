package rpcdiff

import (
	"time"

	"github.com/ipfs/boxo/ipns"
	"github.com/ipfs/boxo/path"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/multiformats/go-multihash"

	"github.com/underlay/underlay/test/itest"
	"github.com/underlay/underlay/test/testkit"
)

// offlineCases store content through the first peer, and use it offline through the others.
func offlineCases() (all []testCase) {
	for _, s := range []step{
		rpc("cat", "arg=/ipfs/$d/f", "local=true"),
		rpc("files/stat", "arg=/ipfs/$d/f", "offline=true"),
		rpc("object/patch/add-link", "arg=$d", "arg=copy", "arg=$f", "offline=true"),
		rpc("object/patch/rm-link", "arg=$d", "arg=f", "offline=true"),
	} {
		name := "offline " + s.command
		all = append(all, testCase{name, []step{chain(name), s, s.named("on the third peer")}})
	}
	const elsewhere = "the root of an archive"
	root := testkit.RawBlock(multihash.SHA2_256, []byte(elsewhere)).Cid()
	return append(all,
		testCase{"import of a stored root", []step{
			rpc("block/put").with(content(elsewhere)),
			rpc("dag/import").with(content(string(testkit.CAR([]cid.Cid{root}, nil)))),
			rpc("pin/rm", "arg="+root.String()),
		}},
		testCase{"offline below an absent folder", []step{
			rpc("cat", "arg=/ipfs/"+absentCID+"/f", "offline=true", "timeout=2s"),
		}})
}

// storedRecordCases store records whose key the node does not have.
func storedRecordCases() []testCase {
	key, _, _ := crypto.GenerateEd25519Key(nil) // these calls fail only for invalid input
	id, _ := peer.IDFromPrivateKey(key)
	name := "arg=" + ipns.NameFromPeer(id).AsPath().String()
	put := func(label string, sequence uint64, ttl time.Duration) step {
		target, _ := path.NewPath("/ipfs/" + itest.InlineCID(label))
		record, _ := ipns.NewRecord(key, target, sequence, time.Now().Add(24*time.Hour), ttl)
		raw, _ := ipns.MarshalRecord(record)
		return rpc("name/put", name, "allow-offline=true").with(content(string(raw))).named(label)
	}
	resolve := rpc("name/resolve", name, "timeout=5s")
	return []testCase{{"stored records", []step{
		put("without a TTL", 1, 0), resolve.named("first"), resolve.named("first again"),
		put("with a TTL", 2, time.Hour), resolve.named("second"), resolve.named("second again"),
		put("within the TTL", 3, time.Hour), resolve.named("cached"),
		rpc("name/resolve", name, "nocache=true", "timeout=5s").named("third"),
	}}}
}
