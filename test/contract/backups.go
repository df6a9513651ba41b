package contract

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/client"
	"github.com/underlay/underlay/peer/pins/backup"
)

// This file has the requirements for exports, backups and restores.

// checkExport: an export has the content of every resource of the selected accounts.
func checkExport(t *fixture) {
	hers, his := t.createWithContent(t.ann, "hers"), t.create(t.bob, "his")
	all := t.export("")
	if !hasContent(all, hers) || !hasContent(all, his) {
		t.Error("a full export lacks the content of a tenant")
	}
	selected := t.export(t.ann.name)
	if !hasContent(selected, hers) {
		t.Error("the export of an account lacks its content")
	}
	if hasContent(selected, his) {
		t.Error("the export of an account has the content of another")
	}
}

// export returns the CAR files of an export of one account, or of all.
func (t *fixture) export(account string) (cars [][]byte) {
	t.Helper()
	dir, rest := t.TempDir(), t.admin()
	move, err := rest.StartMove(t.Context(), api.MoveRequest{To: dir, Account: account})
	t.must("start an export", err)
	t.eventually(func() error {
		if move, err = rest.Move(t.Context(), move.ID); err == nil && !move.Ended() {
			return errors.New("the export is still running")
		}
		return err
	})
	if move.Error != "" || move.Incomplete > 0 {
		t.Fatalf("the export has failed: %s %+v", move.Error, move.Problems)
	}
	names, err := filepath.Glob(filepath.Join(dir, "*.car"))
	t.must("list the export", err)
	for _, name := range names {
		car, err := os.ReadFile(name)
		t.must("read the export", err)
		cars = append(cars, car)
	}
	return cars
}

func hasContent(cars [][]byte, it item) bool {
	return slices.ContainsFunc(cars, func(car []byte) bool { return bytes.Contains(car, it.content) })
}

// checkBackup: a backup and an export bring a resource back in a new cluster.
func checkBackup(t *fixture) {
	it := t.create(t.ann, "saved")
	file, cars := t.backup(), t.export("")

	dir := t.TempDir()
	secret, err := os.ReadFile(filepath.Join(t.Dir, "secret"))
	t.must("read the secret", err)
	t.must("copy the secret", os.WriteFile(filepath.Join(dir, "secret"), secret, 0o600))
	fresh := *t
	fresh.cluster = startCluster(t.T, dir, 1)
	for _, car := range cars {
		_, err := fresh.Peers[0].Upload("dag/import?pin-roots=false", car)
		t.must("import the export", err)
	}
	fresh.restore(file, client.RestoreOptions{TakeOver: true})

	fresh.expectOnly(t.ann, "in a new cluster", it)
	fresh.expectOnly(t.bob, "in a new cluster")
	fresh.expectRetained(it, "after a restore into a new cluster")
	fresh.deleteAndVerify(t.ann, it)
}

func (t *fixture) backup() []byte {
	t.Helper()
	stream, err := t.admin().Backup(t.Context())
	t.must("start a backup", err)
	defer stream.Close()
	file, err := io.ReadAll(stream)
	t.must("read the backup", err)
	return file
}

func (t *fixture) restore(file []byte, o client.RestoreOptions) api.Restored {
	t.Helper()
	done, err := t.admin().Restore(t.Context(), bytes.NewReader(file), o)
	t.must("restore", err)
	return done
}

// replaceAfterBackup creates one resource, takes a backup, and replaces it with another.
func (t *fixture) replaceAfterBackup() (file []byte, earlier, later item) {
	t.Helper()
	earlier = t.create(t.ann, "earlier")
	file = t.backup()
	later = t.create(t.ann, "later")
	t.delete(t.ann, earlier)
	return file, earlier, later
}

// checkFullRestore: a full restore returns to the resources of the backup. Its dry run reports the
// loss, and changes nothing.
func checkFullRestore(t *fixture) {
	file, earlier, later := t.replaceAfterBackup()
	plan := t.restore(file, client.RestoreOptions{Force: true, DryRun: true}).Plan
	isNamed := func(items api.RestoreItems) bool { return items.Kind != "other values" }
	if plan == nil || !slices.ContainsFunc(slices.Concat(plan.Removes, plan.Reverts), isNamed) {
		t.Errorf("the plan lacks the resource that the restore removes: %+v", plan)
	}
	t.expectOnly(t.ann, "after a dry run", later)
	t.restore(file, client.RestoreOptions{Force: true})
	t.expectOnly(t.ann, "after the restore", earlier)
	t.expectRetained(earlier, "after the restore")
	t.expectCollected(later, "after the restore of an earlier backup")
	t.deleteAndVerify(t.ann, earlier)
}

// checkRestoreAlone: one resource comes back with its owner, its content and its charges, and
// nothing else changes. Only force replaces it.
func checkRestoreAlone(t *fixture) {
	if t.RestorePart == nil {
		t.Skip("this kind is not restored alone")
	}
	t.setQuota(t.ann, 10*contentBytes)
	other := t.create(t.ann, "other")
	file, earlier, later := t.replaceAfterBackup()
	used := t.usage(t.ann) // of two resources, as after the restore
	t.delete(t.ann, other)
	how := client.RestoreOptions{Only: t.RestorePart(earlier.name, earlier.cid)}
	t.restore(file, how)
	_, err := t.admin().Restore(t.Context(), bytes.NewReader(file), how)
	if refusal, _ := errors.AsType[*client.Error](err); refusal == nil ||
		refusal.Status != http.StatusConflict {
		t.Errorf("a second restore without force: %v, want the status 409", err)
	}
	for range 2 {
		t.expectOnly(t.ann, "after the restore of one", earlier, later)
		t.expectUsage(t.ann, used, "after the restore of one")
		how.Force = true
		t.restore(file, how)
	}
	t.expectRetained(earlier, "after the restore of one")
	t.delete(t.ann, later)
	t.deleteAndVerify(t.ann, earlier)
}

// checkPinsOnlyRestore: a restore of pins leaves all other resources as they are, with their
// content. Their accounts can remove the pins that come back without a resource.
func checkPinsOnlyRestore(t *fixture) {
	t.setQuota(t.ann, 10*contentBytes)
	file, earlier, later := t.replaceAfterBackup()
	used := t.usage(t.ann)
	t.restore(file, client.RestoreOptions{Force: true, PinsOnly: true})
	stays, gone := later, earlier
	if t.Kind == "pins" {
		stays, gone = earlier, later
	}
	t.expectOnly(t.ann, "after the restore", stays)
	t.expectRetained(stays, "after the restore")
	if gone.cid != "" {
		_, err := t.as(t.ann).Client.Unpin(t.Context(), gone.cid)
		t.expectCollected(gone, fmt.Sprintf("after an unpin (error: %v) of what is left of it", err))
	}
	t.expectUsage(t.ann, used, "after the restore")
	t.deleteAndVerify(t.ann, stays)
}

// checkRepair: a backup reads its records and its pins at different times. A resource whose pin is
// missing in it gets that back, or visibly ends.
func checkRepair(t *fixture) {
	t.setQuota(t.ann, 10*contentBytes)
	it := t.createWithContent(t.ann, "repaired")
	used := t.usage(t.ann)
	t.restore(t.withoutPin(t.backup(), it.cid), client.RestoreOptions{Force: true})
	if !t.lists(t.ann, it) {
		t.expectCollected(it, "after a restore that has ended the resource")
		return
	}
	t.expectRetained(it, "after the restore of a backup without its pin")
	t.expectUsage(t.ann, used, "after the restore of a backup without its pin")
	t.deleteAndVerify(t.ann, it)
}

// withoutPin returns a valid backup that is missing the pin of a CID.
func (t *fixture) withoutPin(file []byte, cid string) []byte {
	t.Helper()
	read := func(v backup.Visitor) error {
		_, err := backup.Read(bytes.NewReader(file), v)
		return err
	}
	summary, err := backup.Read(bytes.NewReader(file), backup.Visitor{})
	t.must("read the backup", err)
	var edited bytes.Buffer
	t.must("write the backup", backup.Write(&edited, backup.Source{
		Taken: time.Now(), Seal: summary.Seal,
		Values: func(f func(backup.Value) error) error { return read(backup.Visitor{Value: f}) },
		Pins: func(f func(backup.Pin) error) error {
			return read(backup.Visitor{Pin: func(p backup.Pin) error {
				if p.Cid.String() == cid {
					return nil
				}
				return f(p)
			}})
		},
	}))
	return edited.Bytes()
}
