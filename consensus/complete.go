package consensus

import (
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"

	"github.com/underlay/underlay/internal/database"
	"github.com/underlay/underlay/internal/disk"
)

// A state starts empty on a new disk, and after it was lost or damaged. Until the peer has caught
// up, the state is missing the cluster's credentials and denials, so the cluster seems to have
// none. A file marks such a state, because the peer may restart before it has caught up. A state
// without the file is complete, like every state of a release before 0.4.

// incompleteFile is the file in Options.Dir that marks the state as incomplete.
const incompleteFile = "incomplete"

// renewState replaces a damaged state database with an empty one. If the state starts empty for any
// reason, renewState writes the file that marks it as not yet caught up.
func renewState(dir string, log *slog.Logger) error {
	if err := database.DiscardIfDamaged(dir, log); err != nil {
		return err
	}
	exists, err := database.Exists(dir)
	if err != nil || exists {
		return err
	}
	return disk.WritePrivate(filepath.Join(filepath.Dir(dir), incompleteFile), nil)
}

// isIncomplete reports whether dir contains incompleteFile.
func isIncomplete(on storage, dir string) (bool, error) {
	_, err := on.fs.Stat(filepath.Join(dir, incompleteFile))
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	if err != nil {
		return false, fmt.Errorf("check whether the state is complete: %w", err)
	}
	return true, nil
}

// Complete reports whether this peer's state has caught up with the cluster, in this run or an
// earlier one. A complete state may be outdated. An incomplete state may be missing changes of any
// age.
func (c *Consensus) Complete() bool { return !c.stores.incomplete || c.CaughtUp() }

// markComplete flushes a state that has caught up, and then deletes its incompleteFile.
func (c *Consensus) markComplete() error {
	if !c.stores.incomplete {
		return nil
	}
	if err := c.machine.Flush(); err != nil {
		return err
	}
	if err := os.Remove(filepath.Join(c.opts.Dir, incompleteFile)); err != nil {
		return err
	}
	return disk.SyncDir(c.opts.Dir)
}
