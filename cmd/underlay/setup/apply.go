package setup

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"syscall"

	"github.com/underlay/underlay/cli"
	"github.com/underlay/underlay/config"
	"github.com/underlay/underlay/internal/disk"
	"github.com/underlay/underlay/peer/datadir"
)

// lockNear locks the nearest existing directory above a file, so that it creates nothing.
func lockNear(path string) (unlock func(), err error) {
	dir, err := os.Open(filepath.Dir(path))
	if errors.Is(err, fs.ErrNotExist) {
		return lockNear(filepath.Dir(path))
	}
	if err != nil {
		return nil, fmt.Errorf("open the directory of the settings: %w", err)
	}
	err = syscall.Flock(int(dir.Fd()), syscall.LOCK_EX|syscall.LOCK_NB)
	if errors.Is(err, syscall.EWOULDBLOCK) { // other errors come from file systems without locks
		return nil, errors.Join(fmt.Errorf("another command is changing %s; wait for it", dir.Name()),
			dir.Close())
	}
	return func() { _ = dir.Close() }, nil
}

// validate checks the planned settings and the files that they name, as the peer will.
func (p *plan) validate() {
	if len(p.conflicts) > 0 { // further faults may only be their consequences
		return
	}
	// The files that are still to be created cannot be read. The secret and the admin token among
	// them are checked as inline values instead.
	c := p.now
	for _, f := range p.files {
		switch secret := config.Secret(bytes.TrimSpace(f.data)); f.path {
		case c.Cluster.SecretFile:
			c.Cluster.SecretFile, c.Cluster.Secret = "", secret
		case c.API.AdminTokenFile:
			c.API.AdminTokenFile, c.API.AdminToken = "", secret
		}
	}
	if err := c.Validate(); err != nil {
		p.conflicts = append(p.conflicts, err)
	}
	p.checkReadable(c)
	required, _ := c.FileFaults()
	for _, err := range required {
		missing, _ := errors.AsType[*fs.PathError](err)
		if missing == nil || !p.creates(missing.Path) {
			p.conflicts = append(p.conflicts, err)
		}
	}
}

// checkReadable refuses the operator's files that are certainly closed to the peer's user.
func (p *plan) checkReadable(c config.Config) {
	for _, f := range carriedFiles() {
		path := *f.path(&c)
		info, err := os.Stat(path)
		if err != nil || p.uid == -1 || path == p.beside(f.name) && !p.isSetUp() { // see prepareForStart
			continue
		}
		if int(info.Sys().(*syscall.Stat_t).Uid) != p.uid && info.Mode().Perm()&0o044 == 0 {
			p.conflict("%s: the peer cannot read %s; run \"chown %s %s\"", f.setting, path, systemUser,
				cli.ShellWord(path))
		}
	}
}

func (p *plan) creates(path string) bool {
	return slices.ContainsFunc(p.files, func(f newFile) bool { return f.path == path })
}

// changes reports whether the plan has anything to write for the peer.
func (p *plan) changes() bool { return len(p.files) > 0 || !bytes.Equal(p.doc.Text, p.file.Text) }

// applyAndStart writes the plan, unless it has a conflict, and starts the service. It stops a
// running service before it writes, so that no killed command leaves a peer running with old
// settings.
func (p *plan) applyAndStart(ctx context.Context, s *cli.Session) error {
	p.validate()
	// A peer that has lost its settings while it runs holds ports that no file names.
	if len(p.conflicts) == 0 && (p.isSetUp() || !p.service || !serviceRuns(ctx)) {
		p.checkPorts()
	}
	if err := errors.Join(ctx.Err(), p.refusal()); err != nil {
		return err
	}
	ran := false
	if p.service && p.changes() {
		var err error
		if ran, err = stopService(ctx, s); err != nil {
			return err
		}
	}
	err := p.prepareForStart()
	if err == nil {
		err = p.write()
	}
	if p.service && (err == nil || ran) {
		err = errors.Join(err, startService(ctx))
	}
	return err
}

// prepareForStart gives the peer its directory, the secrets that an operator has put in place, and
// the right to its ports.
func (p *plan) prepareForStart() error {
	if err := p.prepareDataDir(); err != nil {
		return fmt.Errorf("data_dir: %w", err)
	}
	for _, f := range carriedFiles() {
		if path := *f.path(&p.now); path == p.beside(f.name) && !p.isSetUp() && !p.creates(path) {
			if err := errors.Join(os.Chown(path, p.uid, p.gid), os.Chmod(path, 0o600)); err != nil {
				return fmt.Errorf("%s: %w", f.setting, err)
			}
		}
	}
	if _, err := os.Stat(lowPortsFile); err == nil || !p.service || !hasLowPort(p.now) {
		return nil
	}
	if err := makeOpenDir(filepath.Dir(lowPortsFile)); err != nil {
		return err
	}
	removeUnfinished(filepath.Dir(lowPortsFile))
	return disk.WriteWithAccess(lowPortsFile, []byte(lowPorts), disk.Access{Mode: 0o644, UID: -1,
		GID: -1})
}

// prepareDataDir gives the peer's user its directory, and any files that are prepared in it.
func (p *plan) prepareDataDir() error {
	dir := p.now.DataDir
	if err := p.makeOwnDir(dir); err != nil || p.uid == -1 || datadir.HasPeer(dir) {
		return err
	}
	root, err := os.OpenRoot(dir) // the directory itself may be a link, but none leads out of it
	if err != nil {
		return err
	}
	defer root.Close()
	return fs.WalkDir(root.FS(), ".", func(name string, _ fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		return root.Lchown(name, p.uid, p.gid)
	})
}

// makeOpenDir creates a directory that the peer's user can read under any umask, unless it exists.
func makeOpenDir(dir string) error {
	if _, err := os.Stat(dir); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := makeOpenDir(filepath.Dir(dir)); err != nil {
		return err
	}
	return errors.Join(os.Mkdir(dir, 0o755), os.Chmod(dir, 0o755))
}

// makeOwnDir gives the peer's user a directory, and creates it if needed.
func (p *plan) makeOwnDir(dir string) error {
	if err := makeOpenDir(filepath.Dir(dir)); err != nil {
		return err
	}
	if err := os.MkdirAll(dir, 0o700); err != nil || p.uid == -1 {
		return err
	}
	return os.Lchown(dir, p.uid, p.gid)
}

// removeUnfinished removes the temporary files of a killed command, which may hold a secret. Call
// it only for a directory of the package: in another one, they may belong to another program.
func removeUnfinished(dir string) {
	left, _ := filepath.Glob(filepath.Join(dir, ".tmp-[0-9]*")) // the pattern is well formed
	for _, file := range left {
		_ = os.Remove(file) // if the directory cannot be changed, the next write says so
	}
}

// write creates the new files, and then replaces the settings.
func (p *plan) write() error {
	if p.system {
		removeUnfinished(filepath.Dir(systemFile))
	}
	for _, f := range p.files {
		makeDir := makeOpenDir
		if f.path == datadir.Paths(p.now.DataDir).SwarmKey() {
			makeDir = p.makeOwnDir
		}
		if err := makeDir(filepath.Dir(f.path)); err != nil {
			return fmt.Errorf("write %s: %w", f.path, err)
		}
		err := disk.WriteWithAccess(f.path, f.data, disk.Access{Mode: 0o600, UID: p.uid, GID: p.gid})
		if err != nil {
			return err
		}
	}
	if bytes.Equal(p.doc.Text, p.file.Text) {
		return nil
	}
	return p.writeSettings()
}

// writeSettings keeps the file's owner and mode, unless the file gains a secret.
func (p *plan) writeSettings() error {
	path, access := p.doc.Name, disk.Access{Mode: 0o644, UID: -1, GID: -1}
	if err := makeOpenDir(filepath.Dir(path)); err != nil {
		return fmt.Errorf("write %s: %w", path, err)
	}
	if target, err := filepath.EvalSymlinks(path); err == nil {
		path = target
	}
	if info, err := os.Stat(path); err == nil {
		owner := info.Sys().(*syscall.Stat_t)
		access = disk.Access{Mode: info.Mode().Perm(), UID: int(owner.Uid), GID: int(owner.Gid)}
	}
	hasSecrets := func(c config.Config) bool { return slices.Contains(c.SecretFiles(), p.doc.Name) }
	if hasSecrets(p.now) && !hasSecrets(p.conf) {
		access = disk.Access{Mode: 0o600, UID: p.uid, GID: p.gid}
		if p.uid != -1 {
			access = disk.Access{Mode: 0o640, UID: 0, GID: p.gid}
		}
	}
	return disk.WriteWithAccess(path, p.doc.Text, access)
}
