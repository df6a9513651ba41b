package backups

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/capability"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/consensus/trial"
	"github.com/underlay/underlay/internal/httperr"
	"github.com/underlay/underlay/peer"
	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/peertest"
)

func sameSecret(o *peer.Options) { o.Secret = bytes.Repeat([]byte{7}, 32) }

// Only the whole backup of another cluster begins a trial, and only a take-over ends it.
func TestWhichRestoresAreTrials(t *testing.T) {
	original, p := peertest.Start(t, sameSecret), peertest.Start(t, sameSecret)
	ctx, state := authz.AsOperator(t.Context()), p.Replicated()
	foreign, own := peertest.Backup(t, original), peertest.Backup(t, p)
	pinsOnly, dry, takeOver, watched := foreign, foreign, foreign, foreign
	pinsOnly.PinsOnly, dry.DryRun, takeOver.TakeOver = true, true, true
	old := foreign // a file of a release before 0.6
	old.Summary.Members = nil
	watched.OnChecked = func(ctx context.Context) error {
		if trial.Check(ctx, state) == nil {
			t.Error("the restore begins without the mark")
		}
		return nil
	}
	for _, step := range []struct {
		name     string
		request  peer.RestoreRequest
		says, is bool
	}{
		{"its own backup", own, false, false},
		{"only pins", pinsOnly, false, false},
		{"a dry run", dry, true, false},
		{"a take-over", takeOver, false, false},
		{"another cluster's backup", watched, true, true},
		{"its own backup in a trial", own, true, true},
		{"only pins in a trial", pinsOnly, true, true},
		{"a take-over in a trial", takeOver, false, false},
		{"an old file, into a cluster without pins", old, true, true},
		{"another take-over", takeOver, false, false},
		{"a second trial", foreign, true, true},
	} {
		done, err := p.Restore(ctx, step.request)
		is := trial.Check(ctx, state)
		if err != nil || done.Trial != step.says || errors.Is(is, trial.ErrTrial) != step.is {
			t.Fatalf("%s: %+v, %v; the check says %v", step.name, done, err, is)
		}
	}
}

// A trial needs the finished upgrade, but a new cluster may be ready before that. A trial neither
// schedules a backup nor writes to a destination.
func TestTrialInANewCluster(t *testing.T) {
	original, p := peertest.Start(t, sameSecret), peertest.Start(t, sameSecret)
	ctx, state := authz.AsOperator(t.Context()), p.Replicated()
	root, _ := peertest.AddTree(t, original, "saved")
	_, err := original.Pinset().Pin(ctx, clusterapi.NewCid(root.Cid()), clusterapi.PinOptions{})
	testkit.Must(t, err)
	reopenUpgrade := func(p *peer.Peer) {
		testkit.Must(t, records.Commit(ctx, p.Replicated(), pinset.SetValueOp(capability.FinishKey,
			fmt.Appendf(nil, `{"version":1,"capability":%d}`, capability.Previous))))
	}
	reopenUpgrade(original)
	_, err = original.Restore(ctx, peertest.Backup(t, p))
	if !strings.Contains(fmt.Sprint(err), "upgrade finish") {
		t.Errorf("a trial in a cluster with pins that can be rolled back: %v", err)
	}

	reopenUpgrade(p)
	b := &Backups{peer: p, state: state,
		o: Options{Settings: func() Settings { return Settings{To: "/backups", Every: time.Hour} }}}
	inHost := job{jobRequest: jobRequest{Kind: api.JobCheck}}
	inHost.Where.S3.BucketInHost = true
	if err := b.checkBeforeFinish(ctx, inHost); !strings.Contains(fmt.Sprint(err), "upgrade finish") {
		t.Errorf("a job with the bucket in the host name, before the finish: %v", err)
	}
	request := peertest.Backup(t, original)
	for _, request.DryRun = range []bool{true, false} {
		done, err := p.Restore(ctx, request)
		finished, due := capability.Finished(ctx, state, capability.Release09), b.due(ctx, ledger{})
		if err != nil || !done.Trial || finished == request.DryRun || due != request.DryRun {
			t.Errorf("dry run %t: %+v, %v; finished %t, due %t", request.DryRun, done, err, finished, due)
		}
	}
	testkit.Must(t, b.checkBeforeFinish(ctx, inHost))
	request.Force, request.TakeOver = false, true
	if _, err := p.Restore(ctx, request); !strings.Contains(fmt.Sprint(err), "underlay take-over") {
		t.Errorf("a second restore, to take over: %v", err)
	}
	if err := (trialFolder{state: state}).Put(ctx, "note", nil); !errors.Is(err, trial.ErrTrial) {
		t.Errorf("a write to the destination: %v", err)
	}
	testkit.Must(t, errors.Join(p.TakeOver(ctx), p.TakeOver(ctx), trial.Check(ctx, state)))
}

// Without force, no number of stops ends a restore.
func TestStopsSpareRestores(t *testing.T) {
	for _, kind := range []string{api.JobBackup, api.JobCheck, api.JobPrune, api.JobRestore} {
		b := backupState{sources: []restoreSource{{ID: "restore"}}}
		b.Job = &job{ID: kind, State: api.JobRunning, jobRequest: jobRequest{Kind: kind}}
		first, second := b.stop(false, time.Now(), 0), b.stop(false, time.Now(), 0)
		if isRestore := kind == api.JobRestore; (first != nil) != isRestore ||
			b.running() != isRestore || httperr.CodeOf(second) != api.CodeNeedsForce ||
			len(b.sources) != 1 {
			t.Errorf("two stops of a %s: %v, %v, leaving %+v", kind, first, second, b)
		}
		if err := b.stop(true, time.Now(), 0); err != nil || b.running() || len(b.sources) > 0 {
			t.Errorf("a forced stop of a %s: %v, leaving %+v", kind, err, b)
		}
	}
}
