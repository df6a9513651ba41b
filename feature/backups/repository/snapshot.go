package repository

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"

	"github.com/underlay/underlay/internal/folder"
)

const (
	// format is the version of the files that this release writes and reads.
	format = 1
	// maxSnapshot bounds the file of a snapshot, in bytes.
	maxSnapshot = 8 << 20
)

// ErrNoSnapshot reports a snapshot that the destination does not have.
var ErrNoSnapshot = errors.New("no such snapshot")

// Snapshot is the content of a file in the folder snapshots.
type Snapshot struct {
	Format int `json:"underlay_snapshot"`
	Summary
	Cluster string `json:"cluster"` // identifies the cluster that made it
	// SortsAs replaces the ID in the order of snapshots, after a clock was wrong.
	SortsAs string `json:"sorts_as,omitempty"`
	// Parts has the SHA-256 of each part's file, and Sizes its size. Release 0.4 wrote no sizes.
	Parts      map[string]string `json:"parts"`
	Sizes      map[string]int64  `json:"sizes,omitempty"`
	Privatized PrivatizedBuckets `json:"concealed,omitempty"`
	// Purged means that no pack of the snapshot has plaintext of a bucket that is done in Privatized.
	Purged bool `json:"purged,omitempty"`
	// MAC authenticates the file, and through Parts the whole snapshot.
	MAC string `json:"code"`
}

// Rank is a name that sorts after the ranks of all earlier snapshots in a destination.
func (s Snapshot) Rank() string { return cmp.Or(s.SortsAs, s.ID) }

// IDs returns the sorted IDs of the snapshots. It reads no file.
func (repo *Repository) IDs(ctx context.Context) ([]string, error) {
	files, err := repo.files(ctx, snapshotsDir, snapshotFile)
	return slices.Sorted(maps.Keys(files)), err
}

// Snapshots returns all snapshots as their own files describe them, the oldest first. Unreadable
// ones have an Error. Only [Repository.Assess] knows whether they are still complete.
func (repo *Repository) Snapshots(ctx context.Context) ([]Snapshot, error) {
	return repo.readSnapshots(ctx, isUnreadable)
}

// Candidates is Snapshots for a restore, which needs only one of them. Any failure to read a file
// becomes its Error.
func (repo *Repository) Candidates(ctx context.Context) ([]Snapshot, error) {
	return repo.readSnapshots(ctx, func(err error) bool { return err != nil && ctx.Err() == nil })
}

func (repo *Repository) readSnapshots(ctx context.Context,
	passes func(error) bool) ([]Snapshot, error) {
	ids, err := repo.IDs(ctx)
	if err != nil {
		return nil, err
	}
	all := make([]Snapshot, len(ids))
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(parallelLists)
	for i, id := range ids {
		g.Go(func() (err error) {
			if all[i], err = repo.readSnapshot(ctx, id); !passes(err) {
				return err
			}
			all[i] = Snapshot{Summary: Summary{ID: id, Taken: timeOf(id), Error: err.Error()}}
			if errors.Is(err, folder.ErrArchived) {
				all[i].Archived = 1
			}
			return nil
		})
	}
	if err := g.Wait(); err != nil {
		return nil, err
	}
	slices.SortStableFunc(all, func(a, b Snapshot) int { return cmp.Compare(a.Rank(), b.Rank()) })
	findStripped(all)
	for i := range all {
		all[i].Summary = all[i].Evaluated()
	}
	return all, nil
}

func hasSnapshot(all []Snapshot, id string) bool {
	return slices.ContainsFunc(all, func(s Snapshot) bool { return s.ID == id })
}

// Choose returns the position of the latest snapshot whose ID begins with prefix. It refuses one
// that is unreadable.
func Choose(all []Snapshot, prefix string) (int, error) {
	for i, s := range slices.Backward(all) {
		switch {
		case !strings.HasPrefix(s.ID, prefix):
		case s.Error != "":
			return i, fmt.Errorf("%s; \"underlay backup ls\" lists other snapshots", s.Error)
		default:
			return i, nil
		}
	}
	return 0, fmt.Errorf("%w: %s", ErrNoSnapshot, prefix)
}

func (repo *Repository) readSnapshot(ctx context.Context, id string) (s Snapshot, err error) {
	err = repo.confirmLoss(ctx, func() error {
		data, err := repo.readFile(ctx, snapshotFile(id), maxSnapshot, nil)
		if err == nil {
			s, err = repo.decodeSnapshot(id, data)
		}
		return err
	})
	return s, err
}

func (repo *Repository) decodeSnapshot(id string, data []byte) (s Snapshot, err error) {
	file := snapshotFile(id)
	err = json.Unmarshal(data, &s)
	if err == nil && s.Format > format {
		return s, fmt.Errorf("%s has format %d of a later release; upgrade this peer", file, s.Format)
	}
	if err != nil || s.Format != format || s.ID != id || len(s.Parts) == 0 || !isName(s.Rank()) {
		return s, fmt.Errorf("%s: %w", file, errDamaged)
	}
	// The reader determines these fields, so the values in the file are ignored.
	s.Error, s.Damaged, s.Archived, s.Authentication = "", 0, 0, repo.authenticate(s, data)
	return s, nil
}
