package rpc

import (
	"context"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/ipfs/boxo/ipld/merkledag"
	"github.com/ipfs/boxo/ipld/unixfs"
	"github.com/ipfs/boxo/mfs"
	"github.com/ipfs/go-cid"
	cmds "github.com/ipfs/go-ipfs-cmds"
	ipld "github.com/ipfs/go-ipld-format"
	kuboconfig "github.com/ipfs/kubo/config"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/peer/ipfs/importconf"
	"github.com/underlay/underlay/peer/shared/files"
	"github.com/underlay/underlay/test/proxytest"
	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/lone"
)

// useRealFiles makes the rig serve only the commands for files, on a cluster of one peer.
func (r *rpcRig) useRealFiles(t *testing.T) {
	host, state := lone.OpenHost(t, t.TempDir())
	<-state.Ready(t.Context())
	tree, err := files.Open(files.Options{ID: host.ID(), Node: r.node, Consensus: state,
		Stores: state.RaftConfig.Peers, Alive: func(peer.ID) bool { return true },
		Hold:         func(context.Context, cid.Cid) func() { return func() {} },
		IsStoredLeaf: func(cid.Cid) bool { return false },
		Sync:         func(context.Context) error { return nil }, Logger: slog.New(slog.DiscardHandler)})
	testkit.Must(t, err)
	t.Cleanup(func() { testkit.Must(t, tree.Close()) })
	kubo, err := newKubo(r.options)
	testkit.Must(t, err)
	api := &filesAPI{files: tree, kubo: kubo, node: r.node, all: r.node}
	r.Server = proxytest.Serve(t, proxytest.Listen(t), withContextIf(authz.AsOperator,
		func(*http.Request) bool { return true }, withAcks(api.intercept(nil))), time.Second)
}

// reopenFiles gives the rig a new mfs on its whole tree, as a kubo has after a start.
func (r *rpcRig) reopenFiles(t *testing.T) {
	conf, err := r.node.Repo.Config()
	testkit.Must(t, err)
	options, err := conf.Import.MFSRootOptions()
	testkit.Must(t, err)
	top, err := r.files.Root()
	testkit.Must(t, err)
	node, err := r.node.DAG.Get(t.Context(), top)
	testkit.Must(t, err)
	settings := importconf.Of(conf)
	root, err := mfs.NewRoot(context.Background(), settings.DAG(r.node.DAG),
		node.(*merkledag.ProtoNode), func(context.Context, cid.Cid) error { return nil }, nil,
		append(options, settings.RootOptions()...)...)
	testkit.Must(t, err)
	t.Cleanup(func() { _ = root.Close() })
	r.files.root = root
}

// filesStep is a command with its arguments, and with pairs of option and value.
type filesStep struct {
	command       string
	args, options []string
}

func (s filesStep) runOn(r *rpcRig) string {
	var reply proxytest.Reply
	if s.command == "write" {
		reply = r.uploadTo(r.Command("files/write", s.args, s.options...), s.args[0])
	} else {
		reply = r.post("files/"+s.command, s.args, s.options...)
	}
	return fmt.Sprint(reply.StatusCode, " ", reply.Text)
}

// randomFilesStep returns a command on one of few paths, so that many commands meet an entry.
func randomFilesStep(random *rand.Rand) filesStep {
	oneOf := func(all ...string) string { return all[random.IntN(len(all))] }
	at := func() string {
		p := oneOf("", "/a", "/a", "/b", "/odd", "/odd/inner", "/a/b")
		if random.IntN(5) > 0 {
			p += "/" + oneOf("a", "b", "c", "inner", strings.Repeat(oneOf("k", "l", "m", "n"), 150))
		}
		return p + oneOf("", "", "", "", "", "", "", "", "/", "/.", "/../a")
	}
	flag := func() string { return oneOf("true", "true", "false") }
	switch command := oneOf("write", "write", "write", "mkdir", "mkdir", "cp", "cp", "mv", "mv", "rm",
		"chmod", "stat", "read", "ls"); command {
	case "write":
		return filesStep{command, []string{at()}, []string{"create", "true", "parents", flag()}}
	case "mkdir":
		return filesStep{command, []string{at()},
			[]string{"parents", flag(), "cid-version", oneOf("0", "1")}}
	case "cp":
		return filesStep{command, []string{at(), at()}, []string{"parents", flag(), "force", flag()}}
	case "mv":
		return filesStep{command, []string{at(), at()}, nil}
	case "rm":
		return filesStep{command, []string{at(), at()}, []string{"recursive", flag()}}
	case "chmod":
		return filesStep{command, []string{"0750", at()}, nil}
	default:
		return filesStep{command, []string{at()}, nil}
	}
}

// Kubo's commands give the same responses and trees on sparse folders as on whole ones.
func TestSparseFoldersEqualWholeOnes(t *testing.T) {
	t.Parallel()
	small := *kuboconfig.NewOptionalBytes("700B")
	for name, change := range map[string]func(*kuboconfig.Import){
		"threshold": func(in *kuboconfig.Import) { in.UnixFSHAMTDirectorySizeThreshold = small },
		"block size": func(in *kuboconfig.Import) {
			in.UnixFSHAMTDirectorySizeThreshold = small
			in.UnixFSHAMTDirectorySizeEstimation = *kuboconfig.NewOptionalString("block")
		},
		"most links": func(in *kuboconfig.Import) {
			in.UnixFSDirectoryMaxLinks = *kuboconfig.NewOptionalInteger(4)
			in.CidVersion = *kuboconfig.NewOptionalInteger(1)
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			configure := func(conf *kuboconfig.Config) { change(&conf.Import) }
			sparse := joinRPC(t, proxytest.NewNetwork(), "sparse", nil, configure)
			sparse.useRealFiles(t)
			compareFiles(t, sparse, joinRPC(t, proxytest.NewNetwork(), "whole", nil, configure))
		})
	}
}

func compareFiles(t *testing.T, sparse, whole *rpcRig) {
	inner, odd := unixfs.EmptyDirNodeWithStat(0o700, time.Unix(1, 2)), unixfs.EmptyDirNode()
	testkit.Must(t, odd.AddRawLink("inner", &ipld.Link{Cid: inner.Cid(), Size: 999})) // a wrong size
	sparse.store(inner, odd)
	whole.store(inner, odd)
	steps := []filesStep{{"cp", []string{"/ipfs/" + odd.Cid().String(), "/odd"}, nil}}
	random := rand.New(rand.NewPCG(testkit.Seed(t), uint64(len(t.Name()))))
	for range testkit.Scaled(80, 1000) {
		steps = append(steps, randomFilesStep(random))
	}
	// It is the last step, because a write gives a file with a time the current one.
	steps = append(steps, filesStep{"touch", []string{"/odd/inner"}, []string{"mtime", "17"}})
	root := filesStep{"stat", []string{"/"}, []string{"with-local", "true"}}
	list := filesStep{"ls", []string{"/"}, []string{"long", "true"}}
	for i, step := range steps {
		for _, s := range []filesStep{step, list, root} {
			whole.reopenFiles(t)
			if got, want := s.runOn(sparse), s.runOn(whole); got != want {
				t.Fatalf("step %d, %q: files/%s returns\n%s, want\n%s", i, step, s.command, got, want)
			}
		}
	}
}

// A listing is encoded once for a view, and never serves another view or another request.
func TestCostOfARepeatedListing(t *testing.T) {
	var cache listingCache
	runs, view, other := 0, new(mfs.Root), new(mfs.Root)
	list := func(_ *cmds.Request, res cmds.ResponseEmitter, _ cmds.Environment) error {
		runs++
		return cmds.EmitOnce(res, runs)
	}
	for i, row := range []struct {
		view       *mfs.Root
		path, want string
		long       bool
	}{{view, "/a", "1", false}, {view, "/a", "1", false}, {view, "/a", "2", true},
		{view, "/b", "3", true}, {other, "/b", "4", true}} {
		req := &cmds.Request{Arguments: []string{row.path}, Options: cmds.OptMap{"long": row.long}}
		var got singleValue
		testkit.Must(t, cache.wrap(row.view, list)(req, &got, nil))
		if text := string(got.value.(encodedJSON)); text != row.want+"\n" {
			t.Errorf("listing %d is that of run %s, want %s", i, text, row.want)
		}
	}
}
