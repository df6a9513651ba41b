package rest

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	"github.com/underlay/underlay/consensus/space"
	"github.com/underlay/underlay/internal/backup"
	"github.com/underlay/underlay/proxy/access"
	"github.com/underlay/underlay/proxy/fault"
)

var (
	errValuesExist = errors.New("the cluster already has keys, settings, files, requests or a " +
		"denylist; use force=true to replace them all, or pins-only=true to keep them")
	errOtherSecret = errors.New("the backup was made with another cluster secret, so its keys and " +
		"settings cannot be read; start the cluster with that secret, or use pins-only=true")
)

// values replaces the shared values by those of the backup. Accounts and credentials are only
// added; see access.Restores.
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
	restores := access.Restores(credentials, j.force)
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
