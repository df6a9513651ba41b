package peer

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/internal/streamrpc"
	"github.com/underlay/underlay/peer/members"
	"github.com/underlay/underlay/test/testkit"
)

// refused starts a peer that must end because another process has its identity.
func refused(t *testing.T, o Options) {
	t.Helper()
	ctx, cancel := context.WithTimeout(authz.AsOperator(t.Context()), waitTimeout)
	defer cancel()
	p, err := Open(ctx, o)
	if errors.Is(err, members.ErrClone) {
		return
	}
	testkit.Must(t, err)
	if err := p.Serve(ctx); !errors.Is(err, members.ErrClone) {
		t.Errorf("serve: %v", err)
	}
	if err := p.Close(); err != nil {
		t.Errorf("close: %v", err)
	}
}

// A copy of a running peer that knows only one other member is refused by that one. After the
// original has ended, the copy may take its place, and then the original is refused.
func TestCloneIsRefused(t *testing.T) {
	checkLeaks(t)
	dir, addrs := t.TempDir(), freePorts(t, 4)
	member := startPeer(t, testOptions(filepath.Join(dir, "member"), addrs[0], addrs[:2]...))
	one := testOptions(filepath.Join(dir, "one"), addrs[1], addrs[:2]...)
	original := startPeer(t, one)
	member.awaitReady()
	original.awaitReady()
	copied := testOptions(filepath.Join(dir, "copy"), addrs[2], addrs[0])
	testkit.Must(t, copyIdentity(one.Dir, copied.Dir))
	startPeer(t, copied).expectEnd(members.ErrClone)
	eventually(t, "the original says so", func() bool {
		v, err := original.Vitals(authz.AsOperator(t.Context()))
		return err == nil && len(v.Apart) == 1 && strings.Contains(v.Apart[0], "identity")
	})
	member.awaitReady()
	original.awaitReady()

	original.stop()
	one.Listen, one.Discovery = addrs[3], fixedDiscovery(addrs[:1])
	original = startPeer(t, one)
	original.awaitReady()
	original.stop()
	clone := startPeer(t, copied)
	clone.awaitReady()
	refused(t, one)
	clone.awaitReady() // it was there first
}

// serveHellos serves the hellos of a host in the place of a peer that has just started.
func serveHellos(t *testing.T, h host.Host, reply func(members.Hello) (members.Hello, error)) {
	e, hello := streamrpc.NewEndpoint(t.Context(), h, "/underlay/peer/2"),
		streamrpc.JSON[members.Hello]()
	streamrpc.NewMethod(e, "hello", hello, hello,
		func(_ context.Context, _ peer.ID, in members.Hello) (members.Hello, error) { return reply(in) })
	streamrpc.NewMethod(e, "life", streamrpc.Empty(), streamrpc.JSON[members.ProcessInfo](),
		func(context.Context, peer.ID, struct{}) (members.ProcessInfo, error) {
			return members.ProcessInfo{Process: "copy", Age: time.Nanosecond}, nil
		})
	e.Listen()
	t.Cleanup(e.Close)
}

// A member may recognise a copy only long after it has connected. The copy must end at the first
// refusal, whichever of its hellos gets it.
func TestCloneEndsAtALateRefusal(t *testing.T) {
	checkLeaks(t)
	dir, addrs := t.TempDir(), freePorts(t, 2)
	member := startPeer(t, testOptions(filepath.Join(dir, "member"), addrs[0], addrs...))
	clone := startPeer(t, testOptions(filepath.Join(dir, "clone"), addrs[1], addrs...))
	member.awaitReady()
	clone.awaitReady()
	awaitAlive(t, clone, member)
	// The member's own service stops, as at its Close. The stand-in refuses only the first hello.
	service := slices.IndexFunc(member.closers, func(c closer) bool { return c.name == "peer service" })
	testkit.Must(t, member.closers[service].close())
	var gotHello atomic.Bool
	serveHellos(t, member.host, func(hello members.Hello) (members.Hello, error) {
		if gotHello.Swap(true) {
			return hello, errors.New("busy")
		}
		hello.Process, hello.Clone = "copy", &members.CloneNotice{At: "192.0.2.1", First: true}
		return hello, nil
	})
	clone.expectEnd(members.ErrClone)
}

// A copy that was made during a write, or is marked as old, asks to be replaced. It must not
// displace its running original, even if it does not know its address. Once it has replaced a
// stopped original, that one must not return: both have the same IPFS node.
func TestCloneDisplacesNoRunningPeer(t *testing.T) {
	t.Parallel()
	for name, spoil := range map[string]func(t *testing.T, dir string){
		"damaged log": damageLog,
		"marked": func(t *testing.T, dir string) {
			testkit.WriteTree(t, dir, map[string]string{"cluster/copied": ""})
		},
	} {
		t.Run(name, func(t *testing.T) {
			dir, addrs := t.TempDir(), freePorts(t, 4)
			one := testOptions(filepath.Join(dir, "one"), addrs[0], addrs[:3]...)
			member := startPeer(t, testOptions(filepath.Join(dir, "two"), addrs[1], addrs[:3]...))
			third := startPeer(t, testOptions(filepath.Join(dir, "three"), addrs[2], addrs[:3]...))
			original := startPeer(t, one)
			original.awaitReady()
			original.stop()
			copied := testOptions(filepath.Join(dir, "copy"), addrs[3], addrs[1:3]...)
			testkit.Must(t, os.CopyFS(copied.Dir, os.DirFS(one.Dir)))
			spoil(t, copied.Dir)
			original = startPeer(t, one)
			awaitAlive(t, original, member, third)
			refused(t, copied)
			if ids, err := member.consensus.RaftConfig.Peers(t.Context()); len(ids) != 3 ||
				!slices.Contains(ids, original.ID()) {
				t.Fatalf("members: %v, %v", ids, err)
			}

			original.stop()
			clone := awaitReplaced(t, startPeer(t, copied))
			awaitAlive(t, clone, member, third)
			refused(t, one)
			clone.awaitReady()
			clone.stop()
			refused(t, one)

			// After a restart, the members know the copy's node only from its record.
			member.stop()
			third.stop()
			member, third = startPeer(t, member.opts), startPeer(t, third.opts)
			awaitAlive(t, member, third)
			refused(t, one)

			// The copy is lost for good, and the operator follows the advice.
			operator := authz.AsOperator(t.Context())
			testkit.Must(t, member.members.RemoveMember(operator, clone.ID()))
			original = startPeer(t, one)
			eventually(t, "the original is a member again", func() bool {
				return member.consensus.RaftConfig.IsMember(original.ID())
			})
			root, _ := original.addTree("only on the original")
			pin := clusterapi.PinWithOpts(clusterapi.NewCid(root.Cid()),
				clusterapi.PinOptions{ReplicationFactorMin: -1, ReplicationFactorMax: -1})
			if _, err := member.consensus.Commit(operator, consensus.CommitOptions{},
				pinset.PinOp(pin)); err != nil {
				t.Fatal(err)
			}
			member.awaitLocal(root.Cid(), clusterapi.IPFSPinStatusRecursive)
		})
	}
}

// awaitReplaced returns the successor of a copy that the other members must replace. If they were
// slow, the copy has opened as restored. It then takes its new identity and starts again, as in the
// daemon. Any other peer is returned unchanged.
func awaitReplaced(t *testing.T, r *runningPeer) *runningPeer {
	t.Helper()
	o := r.opts
	if !r.restored {
		return r
	}
	r.expectEnd(ErrReplaced)
	testkit.Must(t, SwitchIdentity(o.Dir, o.Logger))
	return startPeer(t, o)
}

// awaitAlive waits until a peer is ready, and the others have its hello.
func awaitAlive(t *testing.T, p *runningPeer, others ...*runningPeer) {
	t.Helper()
	p.awaitReady()
	for _, other := range others {
		eventually(t, "the hello arrives", func() bool { return other.members.Contacts.Alive(p.ID()) })
	}
}
