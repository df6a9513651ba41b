package ipfs

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/boxo/ipld/merkledag"
	ufsio "github.com/ipfs/boxo/ipld/unixfs/io"
	ipld "github.com/ipfs/go-ipld-format"
	"github.com/ipfs/kubo/core"

	"github.com/underlay/underlay/test/testkit"
)

// trustedPins returns the pins of a node whose maintainer has checked its new store.
func trustedPins(t *testing.T, node *core.IpfsNode) *LocalPins {
	t.Helper()
	pins := newPins(t, node)
	testkit.Must(t, pins.store.(packStore).MarkTrusted())
	return pins
}

// addSite stores files by their paths. Its folders are sharded from 32 entries on.
func addSite(t *testing.T, node *core.IpfsNode, files map[string]string) ipld.Node {
	t.Helper()
	entries := make(map[string]ipld.Node)
	folders := make(map[string]map[string]string)
	for path, content := range files {
		name, rest, inFolder := strings.Cut(path, "/")
		if !inFolder {
			entries[name] = merkledag.NewRawNode([]byte(content))
			continue
		}
		if folders[name] == nil {
			folders[name] = make(map[string]string)
		}
		folders[name][rest] = content
	}
	for name, below := range folders {
		entries[name] = addSite(t, node, below)
	}
	dir, err := ufsio.NewDirectory(node.DAG, ufsio.WithMaxLinks(32), ufsio.WithMaxHAMTFanout(16))
	testkit.Must(t, err)
	for name, entry := range entries {
		err = errors.Join(err, node.DAG.Add(t.Context(), entry), dir.AddChild(t.Context(), name, entry))
	}
	root, unbuilt := dir.GetNode()
	if err = errors.Join(err, unbuilt); err == nil {
		err = node.DAG.Add(t.Context(), root)
	}
	testkit.Must(t, err)
	return root
}

// pinVersion fetches and pins a version, and returns the number of blocks that it has visited.
func pinVersion(t *testing.T, pins *LocalPins, pin clusterapi.Pin, previous clusterapi.Cid) int {
	t.Helper()
	ctx, progress := within(t, time.Minute), new(merkledag.ProgressTracker)
	base, err := pins.Base(ctx, pin, previous)
	if err == nil {
		err = pins.FetchOnto(ctx, pin, FetchOptions{Base: base, Progress: progress})
	}
	if err == nil {
		err = pins.PinOnto(ctx, pin, base)
	}
	testkit.Must(t, err)
	if _, whole, err := pins.Size(ctx, pin, 0); !whole {
		t.Fatalf("the version is missing blocks: %v", err)
	}
	return progress.Value()
}

func TestAVersionIsFetchedByDifference(t *testing.T) {
	source, holder := newNode(t), newNode(t)
	testkit.Connect(t, source.PeerHost, holder.PeerHost)
	// Holders are members. Bitswap can lose its only peer for good if 16 answers in a row are late.
	for node, other := range map[*core.IpfsNode]*core.IpfsNode{source: holder, holder: source} {
		members, err := Members(node)
		testkit.Must(t, err)
		members.Admit(other.Identity, "")
	}
	pins, random := trustedPins(t, holder), rand.New(rand.NewPCG(1, 2))
	path := func() string { // some folders are sharded, and some are not
		return fmt.Sprintf("%d/%d/%d", random.IntN(3), random.IntN(2), random.IntN(20<<random.IntN(3)))
	}
	files := make(map[string]string)
	for i := range 300 {
		files[path()] = fmt.Sprint("file ", i)
	}
	previous := pinOf(addSite(t, source, files), clusterapi.PinModeRecursive)
	all := pinVersion(t, pins, previous, clusterapi.CidUndef)
	for i := range 20 {
		switch p := path(); i % 3 {
		case 0:
			delete(files, p)
		default:
			files[p] = fmt.Sprint("change ", i)
		}
		next := pinOf(addSite(t, source, files), clusterapi.PinModeRecursive)
		if next.Cid == previous.Cid {
			continue
		}
		if visited := pinVersion(t, pins, next, previous.Cid); visited > all/4 {
			t.Errorf("change %d: visited %d blocks of about %d", i, visited, all)
		}
		previous = next
	}
}

func TestOnlyACompletePinIsABase(t *testing.T) {
	files := map[string]string{"same/a": "a", "same/b": "b", "changed": "1"}
	changed := maps.Clone(files)
	changed["changed"] = "2"
	for name, spoil := range map[string]func(pins *LocalPins, base, next clusterapi.Pin) error{
		"unpinned": func(pins *LocalPins, base, _ clusterapi.Pin) error {
			return pins.Unpin(t.Context(), base.Cid.Cid)
		},
		"pinned directly": func(pins *LocalPins, base, _ clusterapi.Pin) error {
			base.MaxDepth = 0
			return pins.PinLocally(t.Context(), base)
		},
		"damaged": func(pins *LocalPins, base, _ clusterapi.Pin) error {
			pins.proofs.setPartial(base.Cid.Cid)
			return nil
		},
		"the new version is damaged": func(pins *LocalPins, _, next clusterapi.Pin) error {
			pins.proofs.setPartial(next.Cid.Cid)
			return nil
		},
		"some block is lost": func(pins *LocalPins, _, _ clusterapi.Pin) error {
			lost := merkledag.NewRawNode([]byte("lost")).Cid()
			return pins.store.MarkMissing(lost.Type(), lost.Hash())
		},
	} {
		t.Run(name, func(t *testing.T) {
			node := newNode(t)
			pins := trustedPins(t, node)
			base := pinOf(addSite(t, node, files), clusterapi.PinModeRecursive)
			next := pinOf(addSite(t, node, changed), clusterapi.PinModeRecursive)
			pinVersion(t, pins, base, clusterapi.CidUndef)
			if got, err := pins.Base(t.Context(), next, base.Cid); got != base.Cid {
				t.Fatalf("the base is %v, %v", got, err)
			}
			testkit.Must(t, spoil(pins, base, next))
			if err := pins.PinOnto(t.Context(), next, base.Cid); !errors.Is(err, ErrBaseGone) {
				t.Errorf("pin onto the former base: %v", err)
			}
			if visited := pinVersion(t, pins, next, base.Cid); visited != 5 {
				t.Errorf("visited %d of 5 blocks", visited)
			}
		})
	}
}

func TestAnUncheckedStoreHasNoBase(t *testing.T) {
	node := newNode(t)
	pins := newPins(t, node)
	base := pinOf(addTree(t, node, "first").root, clusterapi.PinModeRecursive)
	pinVersion(t, pins, base, clusterapi.CidUndef)
	next := pinOf(addTree(t, node, "second").root, clusterapi.PinModeRecursive)
	if got, err := pins.Base(t.Context(), next, base.Cid); got.Defined() || err != nil {
		t.Errorf("the base is %v, %v", got, err)
	}
}
