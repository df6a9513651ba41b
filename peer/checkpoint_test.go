package peer

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/pintest"
)

// storedCheckpoint returns the CIDs of a stopped peer's checkpoint, and whether that is valid.
func storedCheckpoint(t *testing.T, o Options) (_ []clusterapi.Cid, valid bool) {
	p := &Peer{opts: o}
	testkit.Must(t, p.openDir(t.Context()))
	defer p.Close()
	testkit.Must(t, p.readCheckpoint(t.Context()))
	if p.checkpoint == nil {
		return nil, false
	}
	return p.checkpoint.Unsettled, true
}

// A checkpoint is valid only together with the files and the role of the same stop.
func TestCheckpointIsVoidAfterAnyChange(t *testing.T) {
	root := t.TempDir()
	o := testOptions(filepath.Join(root, "peer"), freePorts(t, 1)[0])
	o.Discovery = nil
	unavailable := pintest.Plain(1)
	run := func(copyTo string) {
		p := startPeer(t, o)
		p.awaitReady()
		_, err := p.consensus.Commit(authz.AsOperator(t.Context()), consensus.CommitOptions{},
			pinset.PinOp(unavailable))
		testkit.Must(t, err)
		testkit.Must(t, p.reconciler.AwaitChecked(t.Context()))
		p.stop()
		testkit.Must(t, os.CopyFS(filepath.Join(root, copyTo), os.DirFS(o.Dir)))
	}
	run("earlier")
	run("later")
	if cids, valid := storedCheckpoint(t, o); !valid || !slices.Contains(cids, unavailable.Cid) {
		t.Fatalf("after a clean stop the checkpoint has %v, valid: %t", cids, valid)
	}
	edge := o
	edge.Edge = true
	if _, valid := storedCheckpoint(t, edge); valid {
		t.Error("the checkpoint is valid for another role")
	}
	// A crash, or a run of another release, leaves the earlier checkpoint.
	for _, part := range []string{"cluster/checkpoint", "cluster/state", "ipfs/underlay-pins"} {
		mixed := o
		mixed.Dir = t.TempDir()
		testkit.Must(t, os.CopyFS(mixed.Dir, os.DirFS(filepath.Join(root, "later"))))
		testkit.Must(t, os.RemoveAll(filepath.Join(mixed.Dir, part)))
		testkit.Must(t, os.Rename(filepath.Join(root, "earlier", part), filepath.Join(mixed.Dir, part)))
		if _, valid := storedCheckpoint(t, mixed); valid {
			t.Errorf("the checkpoint is valid with an earlier %s", part)
		}
	}
}

// A stop saves no checkpoint if a database has unsaved changes.
func TestNoCheckpointOfUnsavedChanges(t *testing.T) {
	for _, folder := range []string{"ipfs/underlay-pins", "ipfs/datastore", "cluster/state"} {
		t.Run(folder, func(t *testing.T) {
			o := testOptions(t.TempDir(), freePorts(t, 1)[0])
			o.Discovery = nil
			p := startPeer(t, o)
			p.awaitReady()
			testkit.Must(t, p.reconciler.AwaitChecked(t.Context()))
			cure := testkit.MakeReadOnly(t, filepath.Join(o.Dir, folder))
			p.stop()
			cure()
			if _, valid := storedCheckpoint(t, o); valid {
				t.Error("the checkpoint is valid")
			}
		})
	}
}
