package rest

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"time"

	"github.com/ipfs-cluster/ipfs-cluster/api"

	wire "github.com/underlay/underlay/api"
	"github.com/underlay/underlay/internal/backup"
	"github.com/underlay/underlay/internal/deliver"
	"github.com/underlay/underlay/internal/request"
	"github.com/underlay/underlay/proxy/fault"
)

// restoreBatch is the number of pins in one commit.
const restoreBatch = 512

var errNotEmpty = errors.New("the cluster already has pins; use force=true to replace them all")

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

// restore replaces the pinset and the shared values by a backup, or adds the pins of an export from
// IPFS Cluster. It checks the whole file before the first change. With pins-only the values stay.
func (a *handlers) restore(w http.ResponseWriter, r *http.Request) error {
	force, err := boolParam(r, "force")
	pinsOnly, onlyErr := boolParam(r, "pins-only")
	if err = errors.Join(err, onlyErr); err != nil {
		return err
	}
	file, summary, err := spool(r.Body)
	if err != nil {
		return err
	}
	defer file.Close()
	job := restoreJob{pinset: a.Cluster, pinsOnly: pinsOnly || summary.Values == 0}
	err = job.run(r.Context(), file, summary, force)
	if err == nil && a.Buckets != nil {
		err = a.Buckets.Recount(r.Context())
	}
	if err != nil && job.done != (wire.Restored{}) {
		err = fmt.Errorf("restored %d of %d pins; repeating is safe: %w", job.done.Pins,
			summary.Pins, err)
	}
	return reply(w, job.done, err)
}

// spool copies the body to an unnamed file and checks it.
func spool(body io.Reader) (*os.File, backup.Summary, error) {
	file, err := os.CreateTemp("", "underlay-restore-")
	if err != nil {
		return nil, backup.Summary{}, fmt.Errorf("keep backup: %w", err)
	}
	if err := os.Remove(file.Name()); err != nil { // the content stays until it is closed
		return nil, backup.Summary{}, errors.Join(fmt.Errorf("keep backup: %w", err), file.Close())
	}
	summary, err := backup.Read(io.TeeReader(body, file), backup.Visitor{})
	switch {
	case errors.Is(err, backup.ErrDamaged), errors.Is(err, backup.ErrVersion),
		errors.Is(err, backup.ErrIncomplete):
		err = fault.With(http.StatusBadRequest, err)
	case err == nil && summary.Pins == 0 && summary.Stock:
		err = fault.With(http.StatusBadRequest, errors.New("the file is empty"))
	}
	if err == nil {
		_, err = file.Seek(0, io.SeekStart)
	}
	if err != nil {
		return nil, summary, errors.Join(err, file.Close())
	}
	return file, summary, nil
}

// restoreJob is a running restore.
type restoreJob struct {
	pinset   Cluster
	pinsOnly bool

	batch  []backup.Pin
	remove []api.Cid
	done   wire.Restored
}

func (j *restoreJob) run(ctx context.Context, file io.ReadSeeker, summary backup.Summary,
	force bool) error {
	switch replace := !summary.Stock; {
	case replace && !force:
		if any, err := pinned(ctx, j.pinset); err != nil {
			return err
		} else if any {
			return fault.With(http.StatusConflict, errNotEmpty)
		}
	case replace && !summary.Sorted:
		return fault.With(http.StatusBadRequest, fmt.Errorf("%w: its pins are not in order",
			backup.ErrDamaged))
	}
	if !j.pinsOnly {
		if err := j.values(ctx, file, summary.Seal, force); err != nil {
			return err
		}
	}
	if !summary.Stock && force {
		return j.replace(ctx, file)
	}
	add := func(p backup.Pin) error { return j.add(ctx, p) }
	if _, err := backup.Read(file, backup.Visitor{Pin: add}); err != nil {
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
func (j *restoreJob) replace(ctx context.Context, file io.Reader) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	have := make(chan api.Cid, buffer)
	listed := make(chan error, 1)
	go func() {
		defer close(have)
		listed <- request.Run(ctx, func() error {
			return j.pinset.EachSaved(ctx, func(p backup.Pin) error { return deliver.To(ctx, have, p.Cid) })
		})
	}()

	next, more := <-have
	_, err := backup.Read(file, backup.Visitor{Pin: func(p backup.Pin) error {
		for ; more && bytes.Compare(next.Bytes(), p.Cid.Bytes()) < 0; next, more = <-have {
			if err := j.drop(ctx, next); err != nil {
				return err
			}
		}
		if more && next.Equals(p.Cid) {
			next, more = <-have
		}
		return j.add(ctx, p)
	}})
	for ; err == nil && more; next, more = <-have {
		err = j.drop(ctx, next)
	}
	if err != nil {
		cancel() // ends the listing
		<-listed
		return err
	}
	return errors.Join(<-listed, j.flush(ctx))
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
