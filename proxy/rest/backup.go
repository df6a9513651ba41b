package rest

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/ipfs-cluster/ipfs-cluster/api"

	wire "github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus/space"
	"github.com/underlay/underlay/peer/pins/backup"
	"github.com/underlay/underlay/proxy/fault"
	"github.com/underlay/underlay/proxy/upload"
)

// restoreBatch is the number of pins in one commit.
const restoreBatch = 512

var (
	errNotEmpty    = errors.New("the cluster already has pins; use force=true to replace them all")
	errValuesExist = errors.New("the cluster already has keys, settings, files, requests or a " +
		"denylist; use force=true to replace them all, or pins-only=true to keep them")
	errOtherSecret = errors.New("the backup was made with another cluster secret, so its keys and " +
		"settings cannot be read; start the cluster with that secret, or use pins-only=true")
)

// backup streams the pinset and the shared values.
func (a *handlers) backup(w http.ResponseWriter, r *http.Request) error {
	if _, err := pinned(r.Context(), a.Cluster); err != nil { // before the status is sent
		return err
	}
	proof, err := a.Cluster.Proof()
	if err != nil {
		return err
	}
	w.Header().Set("Content-Type", "application/x-ndjson")
	w.Header().Set("Trailer", fault.StreamError)
	err = backup.Write(w, backup.Source{
		Taken: time.Now(), Seal: proof,
		Values: func(f func(backup.Value) error) error {
			return a.Cluster.EachValue(r.Context(), func(key string, data []byte) error {
				return f(backup.Value{Key: key, Data: data})
			})
		},
		Pins: func(f func(backup.Pin) error) error { return a.Cluster.EachSaved(r.Context(), f) },
	})
	if err != nil { // without its last line, the file is known to be incomplete
		w.Header().Set(fault.StreamError, err.Error())
		a.Logger.Warn("backup failed", "error", err)
	}
	return nil
}

// restore replaces the pinset and the shared values with a backup, or adds the pins of an export
// from IPFS Cluster. It checks the whole file before the first change. pins-only skips the values.
func (a *handlers) restore(r *http.Request) (any, error) {
	force, err := boolParam(r, "force")
	pinsOnly, onlyErr := boolParam(r, "pins-only")
	if err = errors.Join(err, onlyErr); err != nil {
		return nil, err
	}
	job := restoreJob{pinset: a.Cluster, force: force, pinsOnly: pinsOnly, filter: a.RestoreFilter}
	defer job.file.Close()
	if err := job.receive(r.Body); err != nil {
		return nil, err
	}
	err = job.run(r.Context())
	if err == nil && a.Restored != nil {
		err = a.Restored(r.Context())
	}
	if err != nil && job.done != (wire.Restored{}) {
		err = fmt.Errorf("restored %d of %d pins; repeating is safe: %w", job.done.Pins,
			job.summary.Pins, err)
	}
	return job.done, err
}

// restoreJob is a running restore.
type restoreJob struct {
	pinset          Cluster
	force, pinsOnly bool
	filter          func(existing []string, force bool) func(key string) bool

	file    upload.Backlog
	summary backup.Summary
	batch   []backup.Pin
	remove  []api.Cid
	done    wire.Restored
}

// receive buffers the file and checks it.
func (j *restoreJob) receive(body io.Reader) (err error) {
	j.summary, err = backup.Read(io.TeeReader(body, &j.file), backup.Visitor{})
	switch {
	case errors.Is(err, backup.ErrDamaged), errors.Is(err, backup.ErrVersion),
		errors.Is(err, backup.ErrIncomplete):
		return fault.With(http.StatusBadRequest, err)
	case err == nil && j.summary.Pins == 0 && j.summary.Stock:
		return badRequest("the file is empty")
	}
	return err
}

// read reads the file from its start.
func (j *restoreJob) read(v backup.Visitor) error {
	_, err := backup.Read(j.file.Reader(), v)
	return err
}

func (j *restoreJob) run(ctx context.Context) error {
	replace := !j.summary.Stock
	switch {
	case replace && !j.force:
		if any, err := pinned(ctx, j.pinset); err != nil {
			return err
		} else if any {
			return fault.With(http.StatusConflict, errNotEmpty)
		}
	case replace && !j.summary.Sorted:
		return badRequest("%w: its pins are not in order", backup.ErrDamaged)
	}
	if !j.pinsOnly && j.summary.Values > 0 {
		if err := j.values(ctx); err != nil {
			return err
		}
	}
	if replace && j.force {
		return j.replace(ctx)
	}
	add := func(p backup.Pin) error { return j.add(ctx, p) }
	if err := j.read(backup.Visitor{Pin: add}); err != nil {
		return err
	}
	return j.flush(ctx)
}

// pinned reports whether the cluster has a pin.
func pinned(ctx context.Context, pinset Cluster) (bool, error) {
	found := errors.New("found a pin")
	err := pinset.EachSaved(ctx, func(backup.Pin) error { return found })
	if errors.Is(err, found) {
		return true, nil
	}
	return false, err
}

// replace commits the pins of the backup and removes all others. It merges the two sorted lists, so
// neither has to fit into memory.
func (j *restoreJob) replace(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	have := start(ctx, buffer, j.pinset.EachSaved)
	next, more := <-have.items
	err := j.read(backup.Visitor{Pin: func(p backup.Pin) error {
		for ; more && next.Cid.KeyString() < p.Cid.KeyString(); next, more = <-have.items {
			if err := j.drop(ctx, next.Cid); err != nil {
				return err
			}
		}
		if more && next.Cid.Equals(p.Cid) {
			next, more = <-have.items
		}
		return j.add(ctx, p)
	}})
	for ; err == nil && more; next, more = <-have.items {
		err = j.drop(ctx, next.Cid)
	}
	if err != nil {
		cancel()
		for range have.items { // until the listing has ended
		}
		return err
	}
	return errors.Join(have.err, j.flush(ctx))
}

// add commits a pin with the next batch.
func (j *restoreJob) add(ctx context.Context, p backup.Pin) error {
	j.batch = append(j.batch, p)
	if len(j.batch) < restoreBatch {
		return nil
	}
	return j.flush(ctx)
}

func (j *restoreJob) drop(ctx context.Context, c api.Cid) error {
	j.remove = append(j.remove, c)
	if len(j.remove) < restoreBatch {
		return nil
	}
	return j.flush(ctx)
}

func (j *restoreJob) flush(ctx context.Context) error {
	if err := j.pinset.CommitPins(ctx, j.batch, j.remove); err != nil {
		return err
	}
	j.done.Pins += len(j.batch)
	j.done.Removed += len(j.remove)
	j.batch, j.remove = j.batch[:0], j.remove[:0]
	return nil
}

// values replaces the shared values with those in the backup. Accounts and credentials are only
// added; see accounts.RestoreFilter.
func (j *restoreJob) values(ctx context.Context) error {
	if ours, err := j.pinset.Accept(ctx, j.summary.Seal); err != nil {
		return err
	} else if !ours {
		return fault.With(http.StatusConflict, errOtherSecret)
	}
	kept := make(map[string]bool)
	if err := j.read(backup.Visitor{Value: func(v backup.Value) error {
		kept[v.Key] = true
		return nil
	}}); err != nil {
		return err
	}
	var gone, credentials []string
	err := j.pinset.EachValue(ctx, func(key string, _ []byte) error {
		of := space.Of(key)
		switch {
		case !j.force && !of.Overwritten:
			return fault.With(http.StatusConflict, errValuesExist)
		case of.Name == space.Access:
			credentials = append(credentials, key)
		case !kept[key] && of.Name != space.Audit: // a restore must not erase its own history
			gone = append(gone, key)
		}
		return nil
	})
	if err != nil {
		return err
	}
	restores := j.filter(credentials, j.force)
	batch, size := make(map[string][]byte), 0
	commit := func() error {
		n := min(len(gone), restoreBatch)
		if err := j.pinset.CommitValues(ctx, batch, gone[:n]); err != nil {
			return err
		}
		j.done.Values += len(batch)
		gone, batch, size = gone[n:], make(map[string][]byte), 0
		return nil
	}
	err = j.read(backup.Visitor{Value: func(v backup.Value) error {
		if !restores(v.Key) {
			return nil
		}
		batch[v.Key] = v.Data
		if size += len(v.Data); len(batch) < restoreBatch && size < bulkBytes {
			return nil
		}
		return commit()
	}})
	for err == nil && len(batch)+len(gone) > 0 {
		err = commit()
	}
	if err != nil {
		return fmt.Errorf("restore the shared values: %w", err)
	}
	return nil
}
