package cidprofile

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"net/url"
	"strings"
	"testing"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/boxo/files"
	"github.com/ipfs/boxo/ipld/merkledag/dagutils"
	"github.com/ipfs/boxo/ipld/unixfs"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"
	kuboconfig "github.com/ipfs/kubo/config"
	coreiface "github.com/ipfs/kubo/core/coreiface"
	"github.com/ipfs/kubo/core/coreunix"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/test/testkit"
)

// writeOnly is a DAG that returns no node, like the one of an upload.
type writeOnly struct{ ipld.DAGService }

func (writeOnly) Get(_ context.Context, c cid.Cid) (ipld.Node, error) {
	return nil, ipld.ErrNotFound{Cid: c}
}

// kuboCIDs returns the CIDs by path that kubo's adder gives content under kubo's profile. A chunker
// that is not empty replaces the profile's.
func kuboCIDs(t *testing.T, profile, chunker string, content files.Node) map[string]string {
	var conf kuboconfig.Config
	testkit.Must(t, kuboconfig.Profiles[profile].Transform(&conf))
	in := conf.Import
	adder, err := coreunix.NewAdder(t.Context(), nil, nil, dagutils.NewMemoryDagService())
	testkit.Must(t, err)
	adder.CidBuilder, err = in.UnixFSCidBuilder()
	testkit.Must(t, err)
	events := make(chan any, 1000)
	adder.Pin, adder.Out, adder.Chunker = false, events, in.UnixFSChunker.WithDefault("")
	adder.RawLeaves = in.UnixFSRawLeaves.WithDefault(false)
	adder.MaxLinks = int(in.UnixFSFileMaxLinks.WithDefault(0))
	adder.SizeEstimationMode = new(in.HAMTSizeEstimationMode())
	if chunker != "" {
		adder.Chunker = chunker
	}
	root, err := adder.AddAllAndPin(t.Context(), content)
	testkit.Must(t, err)
	close(events)
	all := map[string]string{"": root.Cid().String()}
	for event := range events {
		if e := event.(*coreiface.AddEvent); e.Name != all[""] {
			all[e.Name] = e.Path.RootCid().String()
		}
	}
	return all
}

// compare checks that the importer and kubo agree on all CIDs of some content. It returns the root.
func compare(t *testing.T, p *Profile, chunker string, content func() files.Node) ipld.Node {
	t.Helper()
	got, dag := make(map[string]string), dagutils.NewMemoryDagService()
	root, err := Importer{Profile: p, DAG: writeOnly{dag},
		Report: func(o clusterapi.AddedOutput) { got[o.Name] = o.Cid.String() },
	}.Add(t.Context(), "", content())
	testkit.Must(t, err)
	if want := kuboCIDs(t, p.name, chunker, content()); !maps.Equal(got, want) {
		t.Errorf("%s: got %d CIDs with the root %s, want %d with %s", p.name, len(got), got[""],
			len(want), want[""])
	}
	for _, text := range got {
		_, err := dag.Get(t.Context(), cid.MustParse(text))
		testkit.Must(t, err)
	}
	return root
}

func zeros(n int) files.Node { return files.NewBytesFile(make([]byte, n)) }

func folderOf(entries map[string]files.Node) files.Node { return files.NewMapDirectory(entries) }

func TestCIDsAreThoseOfKubo(t *testing.T) {
	for _, name := range []string{api.CIDProfile2015, "legacy-cid-v0", api.CIDProfile2025} {
		p, err := Named(name)
		testkit.Must(t, err)
		for _, content := range []func() files.Node{
			func() files.Node { return zeros(0) },
			func() files.Node { return zeros(1<<20 + 1) },
			func() files.Node { return files.NewLinkFile("target", nil) },
			func() files.Node { return folderOf(nil) },
			func() files.Node {
				return folderOf(map[string]files.Node{"empty": folderOf(nil), "none": zeros(0),
					"in": folderOf(map[string]files.Node{"link": files.NewLinkFile("../none", nil),
						"in": folderOf(map[string]files.Node{"small": zeros(5)})})})
			},
		} {
			compare(t, p, "", content)
		}
		p.rules.ChunkSize = 1 // so that small files have many leaves
		for _, leaves := range []int{174, 175, 1024, 1025} {
			compare(t, p, "size-1", func() files.Node {
				return files.NewBytesFile(bytes.Repeat([]byte("abcdefg"), 200)[:leaves])
			})
		}
	}
}

// The folder grows through the threshold by single bytes, with and without a folder inside it.
func TestShardsAreThoseOfKubo(t *testing.T) {
	for name, first := range map[string]int{api.CIDProfile2015: 40, api.CIDProfile2025: 14} {
		p, err := Named(name)
		testkit.Must(t, err)
		for _, inner := range []func() files.Node{
			func() files.Node { return zeros(1) },
			func() files.Node { return folderOf(map[string]files.Node{"f": zeros(200)}) },
		} {
			kinds := make(map[bool]bool)
			for extra := first; extra < first+24; extra++ {
				root := compare(t, p, "", func() files.Node {
					return folderOf(map[string]files.Node{"inner": inner(),
						strings.Repeat("n", 256<<10-125+extra): zeros(1)})
				})
				described, err := unixfs.ExtractFSNode(root)
				testkit.Must(t, err)
				kinds[described.Type() == unixfs.THAMTShard] = true
			}
			if len(kinds) != 2 {
				t.Errorf("%s: the folders are all on one side of the threshold: %v", name, kinds)
			}
		}
	}
}

func TestNameIsUsedOnce(t *testing.T) {
	p, err := Named(api.CIDProfile2025)
	testkit.Must(t, err)
	add := func(first, second files.Node) error {
		_, err := Importer{Profile: p, DAG: writeOnly{dagutils.NewMemoryDagService()}}.Add(t.Context(),
			"", files.NewSliceDirectory([]files.DirEntry{files.FileEntry("a", first),
				files.FileEntry("a", second)}))
		return err
	}
	testkit.Must(t, add(folderOf(nil), folderOf(nil))) // an upload may return to a folder
	for i, err := range []error{add(zeros(1), zeros(2)), add(zeros(1), folderOf(nil)),
		add(folderOf(nil), zeros(1))} {
		if !strings.Contains(fmt.Sprint(err), "already has an entry") {
			t.Errorf("case %d: %v", i, err)
		}
	}
}

func TestOptionsAgreeOrAreRefused(t *testing.T) {
	for query, agrees := range map[string]bool{
		"cid-version=1&raw-leaves=1&hash=SHA2-256&layout=balanced&chunker=size-1048576": true,
		"format=unixfs-profile": true, "format=unixfs": true, "format=car": false,
		"cid-version=0": false, "raw-leaves=false": false, "hash=sha2-512": false,
		"layout=trickle": false, "chunker=size-262144": false,
	} {
		options, err := url.ParseQuery(query + "&cid-profile=" + api.CIDProfile2025)
		testkit.Must(t, err)
		if _, err := Apply(options); agrees != (err == nil) {
			t.Errorf("%s: %v", query, err)
		}
	}
}
