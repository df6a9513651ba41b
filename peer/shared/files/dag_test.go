package files

import (
	"context"
	"crypto/rand"
	"errors"
	"io"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ipfs/boxo/ipld/merkledag"
	"github.com/ipfs/boxo/ipld/unixfs"
	"github.com/ipfs/boxo/mfs"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/internal/request"
	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/test/testkit"
)

func TestLongWaitForACommitIsNotedWhenTheClientLeaves(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &fileSystem{Files: &Files{ctx: t.Context()}}
		w := &writer{commit: &commit{ended: make(chan struct{})}}
		for after, want := range map[time.Duration]bool{time.Second: false, request.Patience: true} {
			ctx, leave := context.WithCancel(request.WatchWaits(t.Context()))
			time.AfterFunc(after, leave)
			if err := s.awaitCommit(ctx, w, 1); (request.Overdue(ctx) != "") != want {
				t.Errorf("left after %s: %v; want it overdue: %t", after, err, want)
			}
		}
	})
}

// An operation may take longer than the timeout. Only the wait for a block fails it.
func TestOperationFailsOnlyWithoutProgress(t *testing.T) {
	r, ctx := newRig(t), authz.AsOperator(t.Context())
	r.timeout = 50 * time.Millisecond
	root, end, err := r.Begin(ctx)
	testkit.Must(t, err)
	for began := time.Now(); time.Since(began) < 2*r.timeout; {
		testkit.Must(t, mfs.Mkdir(root, "/long", mfs.MkdirOpts{Mkparents: true}))
		syncs.Sleep(ctx, r.timeout/10)
	}
	absent, holey := unixfs.EmptyDirNode(), unixfs.EmptyDirNode()
	testkit.Must(t,
		errors.Join(absent.AddNodeLink("a", leaf("a")), holey.AddNodeLink("absent", absent)))
	testkit.Must(t, errors.Join(mfs.PutNode(root, "/holey", holey), end()(ctx)))

	root, end, err = r.Begin(ctx)
	testkit.Must(t, err)
	testkit.Must(t, mfs.PutNode(root, "/discarded", leaf("b")))
	_, _ = mfs.Lookup(root, "/holey/absent/a") // a command may ignore the error
	if err := end()(ctx); !errors.Is(err, errBlockTimeout) {
		t.Errorf("an operation on a missing block: %v, want %v", err, errBlockTimeout)
	}
	for path, want := range map[string]error{"/holey/absent/a": errBlockTimeout, "/long": nil,
		"/no/such/path": nil} {
		if err := r.Fetch(ctx, path); !errors.Is(err, want) {
			t.Errorf("fetch %s: %v, want %v", path, err, want)
		}
	}
	testkit.Must(t, r.put(ctx, "next", "c"))
	r.expect(ctx, "holey long next")
}

// Boxo checks no context while it stores the nodes of a file.
func TestLongWriteEndsWithItsClient(t *testing.T) {
	r, ctx := newRig(t), authz.AsOperator(t.Context())
	const long = 8 << 20
	for name, write := range map[string]func(mfs.FileDescriptor) error{
		"a hole": func(f mfs.FileDescriptor) error {
			_, err := f.Seek(long, io.SeekStart)
			return err
		},
		"a new size": func(f mfs.FileDescriptor) error { return f.Truncate(long) },
		"content": func(f mfs.FileDescriptor) error {
			_, err := f.Write(make([]byte, long))
			return err
		},
	} {
		client, leave := context.WithCancel(ctx)
		defer leave()
		root, end, err := r.Begin(client)
		testkit.Must(t, err)
		testkit.Must(t, mfs.PutNode(root, "/f", merkledag.NodeWithData(unixfs.FilePBData(nil, 0))))
		node, err := mfs.Lookup(root, "/f")
		testkit.Must(t, err)
		file, err := node.(*mfs.File).Open(client, mfs.Flags{Write: true})
		testkit.Must(t, err)
		leave()
		testkit.Eventually(t, time.Minute, "the root refuses nodes", func() bool {
			return mfs.PutNode(root, "/"+rand.Text(), leaf("probe")) != nil
		})
		if err := write(file); !errors.Is(err, context.Canceled) {
			t.Errorf("%s: got %v, want it cancelled", name, err)
		}
		_ = file.Close() // it fails for the same reason
		if err := end()(ctx); !errors.Is(err, context.Canceled) {
			t.Errorf("%s: the commit returns %v", name, err)
		}
	}
	testkit.Must(t, r.put(ctx, "next", "one"))
	r.expect(ctx, "next")
}

// pacedDAG sends one block after each pause.
type pacedDAG struct {
	ipld.DAGService
	pause time.Duration
}

func (d pacedDAG) GetMany(ctx context.Context, cids []cid.Cid) <-chan *ipld.NodeOption {
	out := make(chan *ipld.NodeOption, len(cids))
	go func() {
		defer close(out)
		for i := 0; i < len(cids) && syncs.Sleep(ctx, d.pause); i++ {
			out <- &ipld.NodeOption{}
		}
	}()
	return out
}

func TestEachBlockRenewsTheTimeout(t *testing.T) {
	for pause, want := range map[time.Duration]error{blockTimeout / 2: nil,
		time.Hour: errBlockTimeout} {
		synctest.Test(t, func(t *testing.T) {
			var noted error
			dag := timeoutDAG{detachedDAG{pacedDAG{pause: pause}, func(err error) { noted = err }},
				blockTimeout}
			for range dag.GetMany(t.Context(), make([]cid.Cid, 10)) {
			}
			if !errors.Is(noted, want) {
				t.Errorf("a block every %s: got %v, want %v", pause, noted, want)
			}
		})
	}
}
