package backups

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/feature/backups/repository"
	"github.com/underlay/underlay/internal/human"
	"github.com/underlay/underlay/peer"
	"github.com/underlay/underlay/peer/pins/backup"
	"github.com/underlay/underlay/proxy/fault"
)

// warnOfRisks emits a warning for each risk of restoring a snapshot.
func (b *Backups) warnOfRisks(s repository.Snapshot, how peer.RestoreRequest,
	warn func(string)) error {
	if s.Authentication != api.Authentic {
		admins, err := b.administrators(how)
		if err != nil {
			return err
		}
		warn(fmt.Sprintf("snapshot %s: %s. Whoever can write to the destination may have changed it%s",
			s.ID, human.Authentication(s.Authentication), admins))
	}
	if s.Damaged > 0 {
		warn(fmt.Sprintf("snapshot %s is %s; the restore may lack content", s.ID,
			human.Snapshot(api.Snapshot(s.Summary))))
	}
	if s.Archived > 0 {
		warn(fmt.Sprintf("snapshot %s has %s in an archive class of storage; thaw the destination, "+
			"and the restore goes on by itself", s.ID, human.Plural(s.Archived, "file")))
	}
	return nil
}

// refuseExposure refuses to restore the snapshot from[0] if that puts private buckets on IPFS.
func (b *Backups) refuseExposure(ctx context.Context, from []repository.Snapshot,
	how peer.RestoreRequest) error {
	names, err := b.exposedBuckets(ctx, from, how)
	if err != nil || len(names) == 0 {
		return err
	}
	// The restore's own refusals come first, because the flag does not lift them.
	how.DryRun = true
	_, err = b.peer.Restore(ctx, how)
	return cmp.Or(err, fault.Errorf(http.StatusConflict, "the restore would make these buckets "+
		"public again, although they have become private since: %s; choose a later snapshot, or use "+
		"--allow-public", strings.Join(names, ", ")))
}

// administrators returns a sentence that names the administrators that a restore brings back, or ""
// if it brings back no credentials.
func (b *Backups) administrators(how peer.RestoreRequest) (string, error) {
	if how.PinsOnly || !how.Only.IsZero() {
		return "", nil
	}
	var names []string
	_, err := backup.Read(how.Open(),
		backup.Visitor{Verified: true, Value: func(v backup.Value) error {
			if name := b.o.Accounts.Administrator(v.Key, v.Data); name != "" {
				names = append(names, name)
			}
			return nil
		}})
	return ". Its administrators are: " + cmp.Or(strings.Join(names, ", "), "none"), err
}

// exposedBuckets returns the buckets that a restore would put on IPFS, although they are private in
// a later snapshot or in the cluster.
func (b *Backups) exposedBuckets(ctx context.Context, from []repository.Snapshot,
	how peer.RestoreRequest) ([]string, error) {
	now, err := b.privatizedBuckets(ctx)
	if err != nil || how.Only.Name != "" || how.Only.Pin != "" || how.Only.Missing {
		return nil, err
	}
	later := []repository.PrivatizedBuckets{now}
	for _, s := range from[1:] {
		later = append(later, s.Privatized)
	}
	exposed := from[0].ExposedBuckets(later...)
	if len(exposed) == 0 {
		return nil, nil
	}
	names := make(map[string]bool)
	_, err = backup.Read(how.Open(), b.o.Buckets.EachSaved(func(id, name string) {
		if !names[name] && cmp.Or(how.Only.Bucket, name) == name && exposed.Has(id) {
			names[name] = true
		}
	}))
	return slices.Sorted(maps.Keys(names)), err
}
