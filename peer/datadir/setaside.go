package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	clusterconfig "github.com/ipfs-cluster/ipfs-cluster/config"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/internal/disk"
)

// ErrDamaged reports consensus data that cannot be trusted.
var ErrDamaged = errors.New("the consensus data of this peer is damaged or outdated")

const (
	// damagedMark appears in the name of a directory with damaged consensus data.
	damagedMark = ".damaged-"
	// leftMark appears in the directory name of an empty cluster that this peer has left.
	leftMark = ".left-"
)

// MarkForeign marks the consensus data as having diverged from the cluster's history. The next
// start replaces this peer with a new member.
func (d *Dir) MarkForeign(reason error) error {
	return disk.WritePrivate(d.copyMarkerFile(), []byte(reason.Error()))
}

// MarkOriginal clears the marker left by MarkForeign or by a copy.
func (d *Dir) MarkOriginal() error { return os.RemoveAll(d.copyMarkerFile()) }

// copyMarkerFile returns the path of the file that marks the consensus data as a copy, for example
// on a volume restored from a snapshot. If not empty, it holds the reason given to MarkForeign.
func (d *Dir) copyMarkerFile() string { return filepath.Join(d.Cluster(), "copied") }

// CheckOriginal returns ErrDamaged for a copy: the original may have voted and acknowledged entries
// after the copy was made.
func (d *Dir) CheckOriginal() error {
	reason, err := os.ReadFile(d.copyMarkerFile())
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case err != nil:
		return err
	case len(reason) > 0:
		return fmt.Errorf("%w: %s", ErrDamaged, reason)
	}
	return fmt.Errorf("%w: %s says that it is a copy, which may be outdated", ErrDamaged,
		d.copyMarkerFile())
}

// stagingDir returns the staging directory for the identity that will replace this one.
func (d *Dir) stagingDir() *Dir { return &Dir{root: filepath.Join(d.root, "next")} }

// prepareStaging creates the staging directory, and copies the cluster's secrets into it.
func (d *Dir) prepareStaging() (*Dir, error) {
	next := d.stagingDir()
	err := os.MkdirAll(next.Cluster(), 0o700)
	if err == nil {
		err = copyFile(d.SecretFile(), next.SecretFile())
	}
	if err == nil {
		err = copyFile(d.Secrets(), next.Secrets())
	}
	if err != nil {
		return nil, fmt.Errorf("prepare a new cluster directory: %w", err)
	}
	return next, nil
}

// copyFile copies a private file, if there is one.
func copyFile(from, to string) error {
	data, err := os.ReadFile(from)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	return disk.WritePrivate(to, data)
}

// NextIdentity returns the next identity. The first call creates it.
func (d *Dir) NextIdentity(old peer.ID) (peer.ID, error) {
	next, err := d.prepareStaging()
	if err != nil {
		return "", err
	}
	ident, err := next.Identity()
	if err != nil {
		return "", err
	}
	if ident.ID == old { // StartOver was interrupted
		if err := os.RemoveAll(next.root); err != nil {
			return "", fmt.Errorf("prepare a new identity: %w", err)
		}
		return d.NextIdentity(old)
	}
	return ident.ID, nil
}

// StartOver gives the same peer an empty cluster directory. The old one is renamed to oldDir.
func (d *Dir) StartOver(ident *clusterconfig.Identity) (oldDir string, err error) {
	if err := os.RemoveAll(d.stagingDir().root); err != nil {
		return "", fmt.Errorf("leave the cluster: %w", err)
	}
	next, err := d.prepareStaging()
	if err != nil {
		return "", err
	}
	if err := writeIdentity(next.identityFile(), ident); err != nil {
		return "", fmt.Errorf("leave the cluster: %w", err)
	}
	return d.setAside(leftMark)
}

// SetAside renames the consensus data to oldDir, and replaces it with the next identity's.
func (d *Dir) SetAside() (oldDir string, err error) {
	if reason, err := os.ReadFile(d.copyMarkerFile()); err == nil && len(reason) > 0 {
		return d.setAside(api.ForeignMark)
	}
	return d.setAside(damagedMark)
}

// setAside renames the cluster's data to oldDir, and replaces it with the next identity's.
func (d *Dir) setAside(mark string) (oldDir string, err error) {
	oldDir = d.Cluster() + mark + time.Now().UTC().Format("20060102T150405.000Z")
	if err := os.Rename(d.Cluster(), oldDir); err != nil {
		return "", fmt.Errorf("set %s aside: %w", d.Cluster(), err)
	}
	return oldDir, d.finishSetAside()
}

// finishSetAside completes a setAside that a crash has interrupted.
func (d *Dir) finishSetAside() error {
	if _, err := os.Stat(d.Cluster()); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := os.Rename(d.stagingDir().Cluster(), d.Cluster()); err != nil {
		if errors.Is(err, fs.ErrNotExist) {
			return nil // it is the first start
		}
		return fmt.Errorf("take the new identity: %w", err)
	}
	return errors.Join(os.RemoveAll(d.stagingDir().root), disk.SyncDir(d.root))
}

// SetAsideDirs lists the existing directories that SetAside has renamed.
func (d *Dir) SetAsideDirs() (dirs []string, err error) {
	entries, err := os.ReadDir(d.root)
	if err != nil {
		return nil, err
	}
	for _, e := range entries {
		rest, ok := strings.CutPrefix(e.Name(), filepath.Base(d.Cluster()))
		if ok && (strings.HasPrefix(rest, damagedMark) || strings.HasPrefix(rest, api.ForeignMark)) {
			dirs = append(dirs, filepath.Join(d.root, e.Name()))
		}
	}
	return dirs, nil
}
