package ipfs

import (
	"bytes"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/ipfs/boxo/ipld/merkledag"

	kuboconfig "github.com/ipfs/kubo/config"
	"github.com/ipfs/kubo/core/corerepo"
	"github.com/ipfs/kubo/core/node/libp2p"
	"golang.org/x/sys/unix"

	"github.com/underlay/underlay/peer/ipfs/blocks"
	"github.com/underlay/underlay/test/testkit"
)

func TestOpenAgainKeepsIdentityAndBlocks(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "ipfs")
	first := openNode(t, dir)
	tr := addTree(t, first, "kept")
	k, pins := newMaintainer(t, first)
	checkCopies(t, k)
	testkit.Must(t, pins.PinLocally(t.Context(), pinOf(tr.root, 0)))
	closeNode(t, first)

	second := openNode(t, dir)
	if second.Identity != first.Identity {
		t.Errorf("identity is %s, was %s", second.Identity, first.Identity)
	}
	if got := stored(t, second, tr.root.Cid(), tr.left.Cid(), tr.right.Cid()); !got[0] ||
		!got[1] || !got[2] {
		t.Errorf("blocks after reopening: %v", got)
	}
	if held, err := newPins(t, second).Has(t.Context(), pinOf(tr.root, 0)); err != nil || !held {
		t.Errorf("pin after reopening: %v, %v", held, err)
	}
}

func TestSettingsAreMadeAnewAtEveryStart(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "ipfs")
	set := func(conf *kuboconfig.Config) error {
		conf.Pubsub.Enabled = kuboconfig.True
		conf.Gateway.RootRedirect = "/ipfs/x"
		return nil
	}
	node := openNode(t, dir, set)
	if conf := nodeSettings(t, node); conf.Gateway.RootRedirect != "/ipfs/x" || node.PubSub == nil {
		t.Errorf("settings are not applied: redirect %q, pubsub %v", conf.Gateway.RootRedirect,
			node.PubSub)
	}
	closeNode(t, node)

	node = openNode(t, dir)
	if conf := nodeSettings(t, node); conf.Gateway.RootRedirect != "" || node.PubSub != nil {
		t.Errorf("removed settings live on: redirect %q, pubsub %v", conf.Gateway.RootRedirect,
			node.PubSub)
	}
}

func TestUnchangedConfigFileIsLeftAlone(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "ipfs")
	file := filepath.Join(dir, "config")
	closeNode(t, openNode(t, dir))
	long := time.Now().Add(-time.Hour).Truncate(time.Second)
	testkit.Must(t, os.Chtimes(file, long, long))
	closeNode(t, openNode(t, dir))
	if info, err := os.Stat(file); err != nil || !info.ModTime().Equal(long) {
		t.Errorf("the file was written again: %v, %v", info, err)
	}
	closeNode(t, openNode(t, dir, func(conf *kuboconfig.Config) error {
		conf.Gateway.NoFetch = true
		return nil
	}))
	if info, err := os.Stat(file); err != nil || info.ModTime().Equal(long) {
		t.Errorf("the file was not written although a setting changed: %v, %v", info, err)
	}
}

func TestPrivateNodeKnowsNobody(t *testing.T) {
	node := newNode(t)
	conf := nodeSettings(t, node)
	if len(conf.Bootstrap) > 0 || len(conf.Routing.DelegatedRouters) > 0 ||
		len(conf.DNS.Resolvers) > 0 {
		t.Errorf("bootstrap %v, routers %v, resolvers %v", conf.Bootstrap, conf.Routing.DelegatedRouters,
			conf.DNS.Resolvers)
	}
	if conf.AutoConf.Enabled.WithDefault(true) || conf.Provide.Enabled.WithDefault(true) ||
		conf.Discovery.MDNS.Enabled {
		t.Errorf("autoconf %v, provide %v, mdns %v", conf.AutoConf.Enabled, conf.Provide.Enabled,
			conf.Discovery.MDNS.Enabled)
	}
	if peers := node.PeerHost.Network().Peers(); len(peers) > 0 {
		t.Errorf("the node is connected to %v", peers)
	}
	if !node.IsOnline || !node.IsDaemon {
		t.Error("the node is not online")
	}
}

// A public node contacts only named nodes. It announces no content that only the gateway has read.
func TestPublicNode(t *testing.T) {
	conf, err := nodeConfig(kuboconfig.Identity{PeerID: "x", PrivKey: "y"}, true)
	testkit.Must(t, err)
	if peers, err := conf.BootstrapPeers(); len(peers) == 0 || err != nil ||
		conf.Routing.Type.WithDefault("auto") != "auto" {
		t.Errorf("bootstrap %v: %v, routing %v", conf.Bootstrap, err, conf.Routing.Type)
	}
	if strategy := conf.Provide.Strategy.String(); strategy != "pinned+mfs" {
		t.Errorf("announces %s", strategy)
	}
	if conf.Addresses.API != nil || conf.Addresses.Gateway != nil || conf.Discovery.MDNS.Enabled {
		t.Error("kubo's own listeners or local discovery are on")
	}
}

func TestBlocksAreKeptInAStoreOfTheirOwn(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "ipfs")
	node := openNode(t, dir)
	mounts, _ := nodeSettings(t, node).Datastore.Spec["mounts"].([]any)
	if len(mounts) != 2 {
		t.Fatalf("datastore mounts: %v", mounts)
	}
	for _, size := range []int{9, 100_000} {
		block := merkledag.NewRawNode(make([]byte, size))
		testkit.Must(t, node.DAG.Add(t.Context(), block))
		if !stored(t, node, block.Cid())[0] {
			t.Errorf("the block of %d bytes is not here", size)
		}
	}
	if n := countFiles(t, filepath.Join(dir, "packs"), ".car"); n == 0 {
		t.Error("the blocks are in no pack")
	}
	if n := countFiles(t, filepath.Join(dir, "datastore"), ".log"); n == 0 {
		t.Error("no Pebble log beside the blocks")
	}
}

// A repository of a build with blocks in flatfs opens unchanged, and all functions find its blocks.
func TestRepositoryOfAnEarlierBuild(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "ipfs")
	old := openNode(t, dir, func(conf *kuboconfig.Config) error {
		conf.Datastore.Spec = map[string]any{"type": "mount", "mounts": []any{
			map[string]any{
				"mountpoint": "/blocks", "type": "flatfs", "prefix": "flatfs.datastore",
				"path": "blocks", "sync": true, "shardFunc": "/repo/flatfs/shard/v1/next-to-last/2",
			},
			map[string]any{"mountpoint": "/", "type": "pebbleds", "prefix": "pebble.datastore",
				"path": "datastore"},
		}}
		return nil
	})
	tr := addTree(t, old, "old")
	closeNode(t, old)

	node := openNode(t, dir)
	if got := stored(t, node, tr.root.Cid(), tr.left.Cid(), tr.right.Cid()); !got[0] ||
		!got[1] || !got[2] {
		t.Fatalf("blocks found: %v", got)
	}
	fresh := addTree(t, node, "fresh")
	if err := node.DAG.AddMany(t.Context(), tr.nodes()); err != nil { // a second time
		t.Fatal(err)
	}
	listed := make(map[string]int)
	keys, err := node.Blockstore.AllKeysChan(t.Context())
	testkit.Must(t, err)
	for c := range keys {
		listed[string(c.Hash())]++
	}
	for _, n := range append(tr.nodes(), fresh.nodes()...) {
		if listed[string(n.Cid().Hash())] != 1 {
			t.Errorf("block %s is listed %d times", n.Cid(), listed[string(n.Cid().Hash())])
		}
	}
	k, _ := newMaintainer(t, node)
	collect(t, k)
	all := append(tr.nodes(), fresh.nodes()...)
	for _, n := range all {
		if stored(t, node, n.Cid())[0] {
			t.Errorf("block %s is here after a collection, and nobody pins it", n.Cid())
		}
	}
}

func countFiles(t testing.TB, dir, suffix string) (n int) {
	t.Helper()
	err := filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
		if err == nil && strings.HasSuffix(path, suffix) {
			n++
		}
		return err
	})
	testkit.Must(t, err)
	return n
}

func TestOpenRefusesWhatItCannotUse(t *testing.T) {
	t.Run("settings that fail make no repository", func(t *testing.T) {
		dir := filepath.Join(t.TempDir(), "ipfs")
		fault := errors.New("bad setting")
		_, err := Open(t.Context(),
			Options{Dir: dir, BuildConfig: buildConfig(func(*kuboconfig.Config) error { return fault })})
		if !errors.Is(err, fault) {
			t.Errorf("error is %v", err)
		}
		if _, err := os.Stat(dir); !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("the repository exists: %v", err)
		}
	})
	t.Run("unknown routing, mended later", func(t *testing.T) {
		dir := filepath.Join(t.TempDir(), "ipfs")
		pigeon := func(conf *kuboconfig.Config) error {
			conf.Routing.Type = kuboconfig.NewOptionalString("pigeon")
			return nil
		}
		_, err := Open(t.Context(), Options{Dir: dir, BuildConfig: buildConfig(pigeon)})
		if err == nil || !strings.Contains(err.Error(), "ipfs.Routing.Type") ||
			!strings.Contains(err.Error(), "pigeon") {
			t.Errorf("error is %v", err)
		}
		openNode(t, dir) // works because the repository was closed
	})
}

func TestRoutingOptions(t *testing.T) {
	for _, r := range []struct {
		kind  string
		known bool
	}{
		{"auto", true}, {"default", true}, {"", true}, {"autoclient", true}, {"dhtclient", true},
		{"dht", true},
		{"dhtserver", true}, {"none", true}, {"delegated", true}, {"custom", true}, {"None", false},
		{"pigeon", false},
	} {
		t.Run(r.kind, func(t *testing.T) {
			conf := &kuboconfig.Config{}
			conf.Routing.Type = kuboconfig.NewOptionalString(r.kind)
			option, err := routingOption(conf,
				func(dht libp2p.RoutingOption) libp2p.RoutingOption { return dht })
			if (err == nil) != r.known || (option != nil) != r.known {
				t.Errorf("option %t, error %v, want known %t", option != nil, err, r.known)
			}
		})
	}
}

// A node starts although small files of its repository are damaged.
func TestDamagedRepoFiles(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "ipfs")
	open := func() string {
		t.Helper()
		r, err := openRepo(Options{Dir: dir, BuildConfig: buildConfig()})
		testkit.Must(t, err)
		conf, err := r.Config()
		testkit.Must(t, errors.Join(err, r.Close()))
		return conf.Identity.PeerID
	}
	first := open()
	for _, c := range []struct {
		file, part string
		renewed    bool
	}{
		{kuboconfig.DefaultConfigFile, "Identity", true},
		{kuboconfig.DefaultConfigFile, "{", true},
		{kuboconfig.DefaultConfigFile, "PrivKey\": \"CAESQ", true},
		{kuboconfig.DefaultConfigFile, "Swarm", false},
		{specFile, "packs", false},
	} {
		path := filepath.Join(dir, c.file)
		raw, err := os.ReadFile(path)
		testkit.Must(t, err)
		at := bytes.Index(raw, []byte(c.part)) + len(c.part) - 1
		raw[at] ^= 1
		testkit.Must(t, os.WriteFile(path, raw, 0o600))
		if now := open(); (now != first) != c.renewed {
			t.Errorf("%s, %s: the identity is %s, was %s", c.file, c.part, now, first)
		} else {
			first = now
		}
	}
	if _, err := os.Stat(filepath.Join(dir, kuboconfig.DefaultConfigFile+".damaged")); err != nil {
		t.Errorf("the damaged configuration was not kept: %v", err)
	}
}

// An operator may link the packs to another volume, also before the first start.
func TestStorageMaxOfALinkedVolume(t *testing.T) {
	dir, packs := filepath.Join(t.TempDir(), "ipfs"), testkit.OtherVolume(t)
	var disk unix.Statfs_t
	testkit.Must(t, unix.Statfs(packs, &disk))
	if err := errors.Join(os.Mkdir(dir, 0o700),
		os.Symlink(packs, filepath.Join(dir, blocks.Dir))); err != nil {
		t.Fatal(err)
	}
	size, err := corerepo.RepoSize(t.Context(), openNode(t, dir))
	if want := disk.Blocks * uint64(disk.Bsize); err != nil || size.StorageMax != want {
		t.Errorf("the most is %d bytes of %d, %v", size.StorageMax, want, err)
	}
}
