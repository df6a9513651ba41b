package rpc

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"

	"github.com/ipfs/boxo/ipld/merkledag"
	"github.com/ipfs/boxo/mfs"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"
	kuboconfig "github.com/ipfs/kubo/config"
	"github.com/ipfs/kubo/core"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/proxy/member"
	"github.com/underlay/underlay/test/proxytest"
)

// fakeFiles are the files of one node, with errors set by the test.
type fakeFiles struct {
	http.Handler
	root   *mfs.Root
	self   peer.ID
	turn   sync.Mutex
	began  int
	fails  []error // results of the next commits
	begins []error // results of the next calls of Begin
	behind error   // result of Sync
	leader peer.ID // empty: self
	node   *core.IpfsNode
}

func (f *fakeFiles) Place(context.Context) peer.ID {
	if f.leader != "" {
		return f.leader
	}
	return f.self
}

func (f *fakeFiles) SetRoot(ctx context.Context, root cid.Cid) (cid.Cid, error) {
	_, end, err := f.Begin(ctx)
	if err != nil {
		return cid.Undef, err
	}
	return root, end()(ctx)
}

func (f *fakeFiles) DAG() ipld.DAGService { return f.node.DAG }

func (f *fakeFiles) Fetch(context.Context, string) error { return nil }

func (f *fakeFiles) Sync(context.Context) error { return f.behind }

func (f *fakeFiles) Read(context.Context, bool, ...string) (*mfs.Root, func(), error) {
	return new(*f.root), func() {}, nil // a view never changes, so each read gets another one
}

func (f *fakeFiles) Begin(context.Context,
	...string) (*mfs.Root, func() func(context.Context) error, error) {
	f.turn.Lock()
	f.began++
	if len(f.begins) > 0 {
		defer f.turn.Unlock()
		err := f.begins[0]
		f.begins = f.begins[1:]
		return nil, nil, err
	}
	return f.root, func() func(context.Context) error {
		defer f.turn.Unlock()
		return f.commit
	}, nil
}

func (f *fakeFiles) Root() (cid.Cid, error) {
	node, err := f.root.GetDirectory().GetNode()
	if err != nil {
		return cid.Undef, err
	}
	return node.Cid(), nil
}

func (f *fakeFiles) EachProtected(ctx context.Context, spare func(cid.Cid) error) error {
	root, err := f.Root()
	if err != nil {
		return err
	}
	return merkledag.Walk(ctx, merkledag.GetLinksWithDAG(f.node.DAG), root, func(c cid.Cid) bool {
		return spare(c) == nil
	})
}

func (f *fakeFiles) Hold(context.Context, cid.Cid) func() { return func() {} }

func (f *fakeFiles) Prepare(context.Context, cid.Cid) error { return nil }

func (f *fakeFiles) Join(context.Context) (*mfs.Root, func(context.Context) error, error) {
	return f.root, f.commit, nil
}

func (f *fakeFiles) commit(context.Context) (err error) {
	if len(f.fails) > 0 {
		err, f.fails = f.fails[0], f.fails[1:]
	}
	return err
}

// After a conflict the change is repeated with its whole body, from memory or from a file.
func TestFilesChangeAgainAfterConflict(t *testing.T) {
	t.Parallel()
	for name, size := range map[string]int{"small": 10, "large": 1 << 20} {
		t.Run(name, func(t *testing.T) {
			r := newRPCRig(t)
			r.files.begins = []error{consensus.ErrConflict}
			r.files.fails = []error{consensus.ErrConflict, consensus.ErrConflict}
			content := strings.Repeat("x", size-1) + "y"
			reply := r.uploadTo(r.Command("files/write", []string{"/f"}, "create", "true", "truncate",
				"true"), content)
			if reply.StatusCode != http.StatusOK || r.files.began != 4 {
				t.Fatalf("status %d after %d attempts: %s", reply.StatusCode, r.files.began, reply.Text)
			}
			if got := r.post("files/read", []string{"/f"}); got.Text != content {
				t.Errorf("read %d bytes, want %d", len(got.Text), size)
			}
		})
	}
}

// A change succeeds only when it is acknowledged.
func TestFilesChangeIsNotAcknowledged(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		err    error
		status int
	}{
		{consensus.ErrNoLeader, http.StatusServiceUnavailable},
		{consensus.ErrUnknownOutcome, http.StatusGatewayTimeout},
		{consensus.ErrDiskFull, http.StatusInsufficientStorage},
	} {
		r := newRPCRig(t)
		r.files.fails = []error{c.err, c.err}
		reply := r.post("files/mkdir", []string{"/d"})
		var failure proxytest.KuboError
		reply.Decode(t, &failure)
		if reply.StatusCode != c.status || failure.Type != "error" || failure.Message != c.err.Error() {
			t.Errorf("%v: status %d, %+v", c.err, reply.StatusCode, failure)
		}
		reply = r.upload("add", "added", "to-files", "/added")
		if reply.StatusCode != c.status {
			t.Errorf("add: %v: status %d, %s", c.err, reply.StatusCode, reply.Text)
		}
	}
}

func TestFilesChroot(t *testing.T) {
	r := newRPCRig(t)
	const empty = "QmUNLLsPACCz1vLxQVkXqqLX5R1X345qqfHbsf67hvA3Nn"
	for _, row := range []struct {
		args          []string
		confirm, want string
		fails         []error
		status        int
	}{
		{nil, "false", "confirm=true", nil, http.StatusInternalServerError},
		{[]string{"x"}, "true", "invalid CID", nil, http.StatusInternalServerError},
		{[]string{"bafkqaaa"}, "true", "to bafkqaaa", nil, http.StatusOK},
		{nil, "true", "to " + empty, []error{consensus.ErrConflict}, http.StatusOK},
		{nil, "true", "leader", []error{consensus.ErrNoLeader}, http.StatusServiceUnavailable},
	} {
		r.files.fails = row.fails
		reply := r.post("files/chroot", row.args, "confirm", row.confirm)
		if reply.StatusCode != row.status || !strings.Contains(reply.Text, row.want) {
			t.Errorf("%+v: status %d, %s", row, reply.StatusCode, reply.Text)
		}
	}
	r.files.fails = nil
	reply := r.post("files/chroot", []string{"bafkqaaa"}, "confirm", "true", "cid-base", "base16")
	if !strings.Contains(reply.Text, "to f01550000") {
		t.Errorf("with cid-base: %s", reply.Text)
	}
}

// A request that kubo refuses starts no operation.
func TestFilesRefuseForeignSites(t *testing.T) {
	r := newRPCRig(t)
	reply := r.uploadTo(r.Command("files/write", []string{"/f"}, "create", "true"), "from elsewhere",
		"Origin", "http://elsewhere.example")
	if reply.StatusCode != http.StatusForbidden || r.files.began != 0 {
		t.Errorf("status %d, %d operations", reply.StatusCode, r.files.began)
	}
}

// A page such as IPFS WebUI changes the files through its own peer, although the leader's API has
// another port. Pages on other ports are refused.
func TestFilesFromAPageOfAFollower(t *testing.T) {
	t.Parallel()
	rigs := newRPCRigs(t, 2)
	rigs[0].files.leader = rigs[1].self.ID()
	for origin, want := range map[string]int{rigs[0].URL: http.StatusOK,
		"http://127.0.0.1:1": http.StatusForbidden} {
		reply := proxytest.Do(t, http.MethodPost, rigs[0].Command("files/mkdir", []string{"/d"}), nil,
			"Origin", origin, "Referer", origin+"/webui/", "User-Agent", "Mozilla/5.0")
		if reply.StatusCode != want {
			t.Errorf("page of %s: status %d, want %d", origin, reply.StatusCode, want)
		}
	}
}

// Changes go to the leader, whatever peer the request names. A read goes to the peer that it names,
// or else stays here.
func TestFilesArePlaced(t *testing.T) {
	t.Parallel()
	rigs := newRPCRigs(t, 3)
	for _, r := range rigs {
		r.files.leader = rigs[1].self.ID()
	}
	for _, c := range []struct {
		command string
		named   string
		want    *rpcRig
	}{
		{"files/mkdir", "", rigs[1]},
		{"files/flush", rigs[2].self.ID().String(), rigs[1]},
		{"files/ls", "", rigs[0]},
		{"files/ls", rigs[2].self.ID().String(), rigs[2]},
	} {
		var headers []string
		if c.named != "" {
			headers = []string{member.Header, c.named}
		}
		reply := proxytest.Do(t, http.MethodPost, rigs[0].Command(c.command, []string{"/d"}), nil,
			headers...)
		if got := reply.Header.Values(member.Header); len(got) != 1 ||
			got[0] != c.want.self.ID().String() {
			t.Errorf("%s for %q was answered by %v", c.command, c.named, got)
		}
	}
	if rigs[1].files.began != 2 || rigs[0].files.began != 0 || rigs[2].files.began != 0 {
		t.Error("operations ran on other peers than the leader")
	}
}

// A peer that cannot catch up serves a read only if the request names it.
func TestFilesReadWithoutALeader(t *testing.T) {
	r := newRPCRig(t)
	r.files.behind = consensus.ErrNoLeader
	if reply := r.post("files/ls", nil); reply.StatusCode != http.StatusServiceUnavailable {
		t.Errorf("status %d, %s", reply.StatusCode, reply.Text)
	}
	if reply := proxytest.Do(t, http.MethodPost, r.Command("files/ls", nil), nil, member.Header,
		r.self.ID().String()); reply.StatusCode != http.StatusOK {
		t.Errorf("named peer: status %d, %s", reply.StatusCode, reply.Text)
	}
}

// A change with flush=false is committed like any other, so kubo's limit for them never applies.
func TestFilesAreAlwaysFlushed(t *testing.T) {
	t.Parallel()
	r := newRPCRig(t)
	for i := range kuboconfig.DefaultMFSNoFlushLimit + 2 {
		reply := r.post("files/mkdir", []string{fmt.Sprint("/", i)}, []string{"flush", "f"}[i%2], "0")
		if reply.StatusCode != http.StatusOK {
			t.Fatalf("change %d: status %d, %s", i, reply.StatusCode, reply.Text)
		}
	}
	r.files.fails = []error{consensus.ErrNoLeader}
	reply := r.post("files/mkdir", []string{"/last"}, "flush", "false")
	if reply.StatusCode != http.StatusServiceUnavailable {
		t.Errorf("without a leader: status %d, %s", reply.StatusCode, reply.Text)
	}
}

// Kubo deletes a folder that is moved into itself, in some cases without an error.
func TestFolderCannotMoveIntoItself(t *testing.T) {
	r := newRPCRig(t)
	r.uploadTo(r.Command("files/write", []string{"/d/a/b/keep"}, "create", "true", "parents", "true"),
		"kept")
	before := r.post("files/stat", []string{"/"}).Text
	for _, to := range []string{"/d/a", "/d/a/", "/d/a/b", "/d/a/b/", "/d/a/new", "/d/", "//d/./a/b"} {
		got := r.post("files/mv", []string{"/d/a", to})
		if got.StatusCode == http.StatusOK || !strings.Contains(got.Text, "into itself") {
			t.Errorf("move to %s: status %d: %s", to, got.StatusCode, got.Text)
		}
		if after := r.post("files/stat", []string{"/"}).Text; after != before {
			t.Fatalf("the move to %s has changed the root from %s to %s", to, before, after)
		}
	}
	for _, allowed := range [][]string{{"/d/a/b/keep", "/d/a/b/keep"}, {"/d/a/b/keep", "/d/a/b/"},
		{"/d/a", "/d/ab"}, {"/d/ab/b", "/d/"}, {"/d/b", "/"}} {
		if got := r.post("files/mv", allowed); got.StatusCode != http.StatusOK {
			t.Errorf("move %q: status %d: %s", allowed, got.StatusCode, got.Text)
		}
	}
	if got := r.post("files/read", []string{"/b/keep"}).Text; got != "kept" {
		t.Errorf("the moved file has %q", got)
	}
}
