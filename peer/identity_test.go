package peer

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/peer/datadir"
	"github.com/underlay/underlay/peer/link"
	"github.com/underlay/underlay/peer/members"
	"github.com/underlay/underlay/test/testkit"
)

// damageLog changes a byte in the raft log of a stopped peer.
func damageLog(t *testing.T, dir string) {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(dir, "cluster", "log", "*.wal"))
	if err != nil || len(files) == 0 {
		t.Fatalf("log files: %v, %v", files, err)
	}
	raw, err := os.ReadFile(files[0])
	testkit.Must(t, err)
	raw[100] ^= 4
	testkit.Must(t, os.WriteFile(files[0], raw, 0o600))
}

// replaceOnly lets the others replace a damaged peer, which ends before it learns that.
func replaceOnly(t *testing.T, o Options) (next peer.ID) {
	t.Helper()
	d := openTestDir(t, o.Dir)
	ident, err := d.Identity()
	if err == nil {
		next, err = d.NextIdentity(ident.ID)
	}
	if err == nil {
		err = members.Retire(authz.AsOperator(t.Context()),
			members.Options{Discovery: o.Discovery, Key: ident.PrivateKey,
				Secrets: link.NewSecrets(o.Secret), Logger: o.Logger}, next, nil)
	}
	testkit.Must(t, errors.Join(err, d.Close()))
	return next
}

// A member with a damaged log comes back as a new one, with its blocks and pins.
func TestDamagedMemberJoinsAnew(t *testing.T) {
	t.Parallel()
	options, peers := startThree(t, t.TempDir(), freePorts(t, 3))
	old := peers[2].ID()
	root, _ := peers[2].addTree("only on three")
	pin := clusterapi.PinWithOpts(clusterapi.NewCid(root.Cid()),
		clusterapi.PinOptions{ReplicationFactorMin: 1, ReplicationFactorMax: 1})
	pin.Allocations = []peer.ID{old}
	if _, err := peers[0].consensus.Commit(authz.AsOperator(t.Context()),
		consensus.CommitOptions{},
		pinset.PinOp(pin)); err != nil {
		t.Fatal(err)
	}
	peers[2].awaitLocal(root.Cid(), clusterapi.IPFSPinStatusRecursive)
	peers[2].stop()
	damageLog(t, options[2].Dir)
	next := replaceOnly(t, options[2])

	again := startPeer(t, options[2])
	again.serveCalls() // the mover asks it for the size of the pin
	again.awaitReady()
	if again.ID() != next {
		t.Fatalf("it takes part as %s, not as %s; it was %s", again.ID(), next, old)
	}
	eventually(t, "the old member is gone", func() bool {
		members, err := peers[0].consensus.RaftConfig.Peers(t.Context())
		return err == nil && len(members) == 3 && slices.Contains(members, again.ID()) &&
			!slices.Contains(members, old)
	})
	eventually(t, "the new member is the holder", func() bool {
		now, err := again.committed(root.Cid())
		return err == nil && slices.Equal(now.Allocations, []peer.ID{again.ID()})
	})
	again.awaitLocal(root.Cid(), clusterapi.IPFSPinStatusRecursive)
	if v, err := again.Vitals(authz.AsOperator(t.Context())); err != nil || len(v.SetAside) != 1 {
		t.Errorf("set aside: %v, %v", v.SetAside, err)
	}
}

// A copy of a data directory may be missing later votes and entries, so a peer on the copy ends
// while the original runs, and otherwise joins as a new member.
func TestCopyJoinsAnew(t *testing.T) {
	t.Parallel()
	dir, addrs := t.TempDir(), freePorts(t, 4)
	options, peers := startThree(t, dir, addrs[:3])
	old := peers[2].ID()
	peers[2].stop()
	copied := testOptions(filepath.Join(dir, "copy"), addrs[3], addrs...)
	testkit.Must(t, os.CopyFS(copied.Dir, os.DirFS(options[2].Dir)))
	testkit.Must(t, os.WriteFile(filepath.Join(copied.Dir, "cluster", "copied"), nil, 0o600))
	original := startPeer(t, options[2])
	original.awaitReady()
	refused(t, copied)
	original.stop()

	again := awaitReplaced(t, startPeer(t, copied))
	again.awaitReady()
	eventually(t, "the copy is a member in the place of the original", func() bool {
		members, err := peers[0].consensus.RaftConfig.Peers(t.Context())
		return err == nil && len(members) == 3 && slices.Contains(members, again.ID()) &&
			!slices.Contains(members, old)
	})

	// A peer that finds foreign entries in its data does the same at its next start.
	again.endConsensus(fmt.Errorf("%w: in a test", consensus.ErrDiverged))
	if err := <-again.served; !errors.Is(err, consensus.ErrDiverged) {
		t.Errorf("serve: %v", err)
	}
	again.served <- nil
	again.stop()
	anew := awaitReplaced(t, startPeer(t, copied))
	anew.awaitReady()
	v, err := anew.Vitals(authz.AsOperator(t.Context()))
	if err != nil || len(v.SetAside) != 2 || !strings.Contains(v.SetAside[1], api.ForeignMark) ||
		anew.ID() == again.ID() {
		t.Errorf("peer %s, set aside: %v, %v", anew.ID(), v.SetAside, err)
	}
}

// Without other members of its cluster a damaged peer keeps its data, because that may be the last
// copy.
func TestDamagedPeerWithoutOthersWaits(t *testing.T) {
	t.Parallel()
	dir, addrs := t.TempDir(), freePorts(t, 2)
	startPeer(t, testOptions(filepath.Join(dir, "stranger"), addrs[1])).awaitReady()
	options := testOptions(filepath.Join(dir, "one"), addrs[0])
	one := startPeer(t, options)
	one.awaitReady()
	one.stop()
	damageLog(t, options.Dir)
	if _, err := Open(authz.AsOperator(t.Context()), options); !errors.Is(err,
		datadir.ErrDamaged) ||
		!errors.Is(err, consensus.ErrCorrupt) {
		t.Errorf("alone: %v", err)
	}
	options.Discovery = fixedDiscovery(addrs)
	ctx, cancel := context.WithTimeout(authz.AsOperator(t.Context()), 2*time.Second)
	defer cancel()
	if _, err := Open(ctx, options); !errors.Is(err, datadir.ErrDamaged) ||
		!errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("no member answers: %v", err)
	}
	d := openTestDir(t, options.Dir)
	if ident, err := d.Identity(); err != nil || ident.ID != one.ID() {
		t.Errorf("the identity has changed: %v, %v", ident, err)
	}
	if kept, err := d.SetAsideDirs(); err != nil || len(kept) > 0 {
		t.Errorf("set aside: %v, %v", kept, err)
	}
}
