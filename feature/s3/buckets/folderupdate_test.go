package buckets

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync/atomic"
	"testing"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/boxo/ipld/merkledag"
	"github.com/ipfs/boxo/ipld/unixfs"
	ufsio "github.com/ipfs/boxo/ipld/unixfs/io"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/peer/pins"
	"github.com/underlay/underlay/test/testkit"
)

// countingDAG counts the blocks that are stored.
type countingDAG struct {
	ipld.DAGService
	stored atomic.Int64
}

func (d *countingDAG) Add(ctx context.Context, n ipld.Node) error {
	d.stored.Add(1)
	return d.DAGService.Add(ctx, n)
}

// siteModel compares a build with the folder of all objects, and the totals with a listing.
type siteModel struct {
	*Bucket
	t        *testing.T
	ctx      context.Context
	dag      *countingDAG
	draft    siteBuild
	errorKey string
}

func newSiteModel(t *testing.T, with Settings) *siteModel {
	s := OpenStore(t)
	m := &siteModel{Bucket: s.Make(t, "model", with), t: t, ctx: authz.AsOperator(t.Context()),
		dag: &countingDAG{DAGService: s.o.DAG.(ipld.DAGService)}}
	m.revise()
	return m
}

// revise updates the build, and returns the number of blocks that this has stored.
func (m *siteModel) revise() int64 {
	m.dag.stored.Store(0)
	_, err := m.update(&m.draft, m.draft.root.String(), m.errorKey)(m.ctx, pins.Write{}, m.dag)
	testkit.Must(m.t, err)
	return m.dag.stored.Load()
}

func (m *siteModel) compare(when string) {
	m.t.Helper()
	watch := m.draft.changes
	m.revise()
	if m.draft.changes != watch {
		m.t.Fatalf("%s: the folder was built from all objects", when)
	}
	var want clusterapi.Cid
	var full siteBuild
	_, err := m.asFolder(&want, full.selects, m.errorKey)(m.ctx, pins.Write{}, m.dag)
	testkit.Must(m.t, err)
	if m.draft.root != want {
		m.t.Fatalf("%s: got the root %s, want %s", when, m.draft.root, want)
	}
	example, _ := m.Get(m.ctx, m.draft.omitted, "") // the zero Object if there is none
	if found := m.draft.omitted; example.isHidden() != (found != "") ||
		(found == "") != (full.omitted == "") {
		m.t.Fatalf("%s: got the hidden object %q, want one like %q", when, found, full.omitted)
	}
	m.checkCount(m.t, when)
}

func (m *siteModel) isSharded(root cid.Cid, name string) bool {
	node, err := m.dag.Get(m.ctx, root)
	testkit.Must(m.t, err)
	folder, err := node.(*merkledag.ProtoNode).GetLinkedNode(m.ctx, m.dag, name)
	testkit.Must(m.t, err)
	described, err := unixfs.ExtractFSNode(folder)
	testkit.Must(m.t, err)
	return described.Type() == unixfs.THAMTShard
}

// Few names make files and folders collide, and folders appear and vanish. Some keys are no paths,
// some are hidden, and some are long enough for links.
func TestRevisedFolderEqualsFullBuild(t *testing.T) {
	t.Parallel()
	long := strings.Repeat("é", 185)
	names := []string{"a", "a", "a", "a-b", "b", "", "..", ".git", long, long + "x"}
	for seed, versioning := range []string{"", Enabled, Suspended} {
		t.Run("versioning="+versioning, func(t *testing.T) {
			m := newSiteModel(t, Settings{Versioning: versioning})
			contents := []Content{put(t, m.Bucket, Object{Key: "a"}, "").Content,
				put(t, m.Bucket, Object{Key: "small"}, "small").Content,
				put(t, m.Bucket, Object{Key: "large"}, strings.Repeat("large", 300_000)).Content}
			random := rand.New(rand.NewPCG(uint64(seed), 46))
			keys := []string{"a"}
			for step := range 250 {
				key := keys[random.IntN(len(keys))]
				switch random.IntN(5) {
				case 0:
					key = names[random.IntN(len(names))] + "/" + names[random.IntN(len(names))]
					key += []string{"", "", "/", "/a"}[random.IntN(4)]
					keys = append(keys[max(0, len(keys)-12):], key, strings.Split(key, "/")[0]+"a"[:step%2])
					fallthrough
				case 1:
					if key != "" {
						_, err := m.Put(m.ctx, Object{Key: key}, FromContent(contents[random.IntN(3)]), nil)
						testkit.Must(t, err)
					}
				case 2:
					testkit.Must(t, m.Delete(m.ctx, &Deletion{Key: key}))
				default:
					if latest, err := m.Get(m.ctx, key, ""); err == nil {
						testkit.Must(t, m.Delete(m.ctx, &Deletion{Key: key, Version: latest.Version()}))
					}
				}
				if random.IntN(2) == 0 {
					m.compare(fmt.Sprintf("step %d on %.40q", step, key))
				}
			}
		})
	}
}

func TestErrorDocumentIsTheErrorPage(t *testing.T) {
	t.Parallel()
	m := newSiteModel(t, Settings{})
	m.errorKey = "errors/page.html"
	m.revise()
	cids := make(map[string]string) // by key
	for _, step := range []struct{ do, key, shows string }{
		{"put", m.errorKey, m.errorKey}, {"put", errorFile, m.errorKey},
		{"put", m.errorKey, m.errorKey},
		{"delete", m.errorKey, errorFile}, {"delete", errorFile, "nothing"},
		{"put", errorFile + "/a", "a folder"}, {"put", m.errorKey, "a folder"},
		{"delete", errorFile + "/a", m.errorKey},
	} {
		if step.do == "put" {
			cids[step.key] = put(t, m.Bucket, Object{Key: step.key}, fmt.Sprint(cids)).Cid
		} else {
			testkit.Must(t, m.Delete(m.ctx, &Deletion{Key: step.key}))
		}
		m.compare(fmt.Sprint(step))
		root, err := m.dag.Get(m.ctx, m.draft.root.Cid)
		testkit.Must(t, err)
		got := ""
		link, _, err := root.ResolveLink([]string{errorFile})
		if err == nil && link.Cid.Type() == cid.Raw {
			got = link.Cid.String()
		}
		if got != cids[step.shows] {
			t.Errorf("%v: %s is the file %q", step, errorFile, got)
		}
	}
}

// A folder gains and loses its shards at the same entry as in a full build.
func TestRevisedFolderIsShardedAlike(t *testing.T) {
	t.Parallel()
	m := newSiteModel(t, Settings{})
	const fit = 1024 // names of 220 bytes, with CIDs of 36
	key := func(i int) string { return fmt.Sprintf("wide/%0220d", i) }
	remove := func(from, to int) {
		var all []*Deletion
		for i := from; i < to; i++ {
			all = append(all, &Deletion{Key: key(i)})
		}
		testkit.Must(t, m.Delete(m.ctx, all...))
	}
	add := func(i int) { put(t, m.Bucket, Object{Key: key(i)}, "added") }
	for _, step := range []struct {
		name    string
		change  func()
		sharded bool
	}{
		{"full", func() { m.Fill(t, fit, key) }, false},
		{"one for another", func() { add(fit); remove(0, 1) }, false},
		{"one more", func() { add(0) }, true},
		{"replaced", func() { add(1) }, true},
		{"one less", func() { remove(5, 6) }, false},
		{"many more", func() { m.Fill(t, 400, func(i int) string { return key(fit + 1 + i) }) }, true},
		{"fewer", func() { remove(10, 409) }, true},
		{"few", func() { remove(409, fit+390) }, false},
	} {
		step.change()
		m.compare(step.name)
		if got := m.isSharded(m.draft.root.Cid, "wide"); got != step.sharded {
			t.Fatalf("%s: sharded: %t, want %t", step.name, got, step.sharded)
		}
	}
}

func TestOneChangeStoresOnlyItsPath(t *testing.T) {
	t.Parallel()
	m := newSiteModel(t, Settings{})
	m.Fill(t, 500, func(i int) string { return fmt.Sprintf("%d/%d/%d", i/100, i/10, i) })
	m.revise()
	put(t, m.Bucket, Object{Key: "1/12/123"}, "changed")
	if stored := m.revise(); stored != 3 {
		t.Errorf("stored %d folders, want 3", stored)
	}
	m.compare("after one change")
}

// Earlier releases could build folders with another threshold and width. An update keeps their
// other entries.
func TestFolderWithOtherShardsIsUpdated(t *testing.T) {
	t.Parallel()
	m := newSiteModel(t, Settings{})
	u := folderUpdate{Bucket: m.Bucket, dag: linkingDAG{m.dag}}
	narrow, err := ufsio.NewHAMTDirectory(u.dag, 0, ufsio.WithMaxHAMTFanout(8),
		ufsio.WithCidBuilder(merkledag.V1CidPrefix()))
	testkit.Must(t, err)
	for i := range 21 {
		put(t, m.Bucket, Object{Key: fmt.Sprint(i)}, "x")
	}
	for i := range 20 {
		testkit.Must(t, narrow.AddChild(m.ctx, fmt.Sprint(i), merkledag.NewRawNode([]byte("x"))))
	}
	root, err := u.dag.store(m.ctx, narrow)
	testkit.Must(t, err)
	expectEntries := func(changed string, want int) {
		root, err = u.root(m.ctx, root.Cid(), []string{changed})
		testkit.Must(t, err)
		dir, err := ufsio.NewDirectoryFromNode(u.dag, root)
		testkit.Must(t, err)
		if links, err := dir.Links(m.ctx); len(links) != want {
			t.Errorf("after a change of %s: %d entries, %v; want %d", changed, len(links), err, want)
		}
	}
	expectEntries("20", 21)
	testkit.Must(t, m.Delete(m.ctx, &Deletion{Key: "3"}))
	expectEntries("3", 20)
}
