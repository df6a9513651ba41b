// Package datadir manages a peer's files: its identity, the cluster's secret, and the directories
// of its other parts.
//
// Promise: one process uses a data directory at a time. A crash at any moment leaves a usable
// identity. Nothing deletes damaged consensus data.
//
// Start reading at [Open]; setaside.go gives a peer a new identity.
package datadir

import (
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/gofrs/flock"
	clusterconfig "github.com/ipfs-cluster/ipfs-cluster/config"

	"github.com/underlay/underlay/internal/disk"
	"github.com/underlay/underlay/peer/keycheck"
)

// ErrInUse reports that another process has the data directory open.
var ErrInUse = errors.New("the data directory is in use by another process")

// secretLen is the length of a private network's pre-shared key, as specified by libp2p.
const secretLen = 32

// Dir is the directory with all data of a peer. It stays locked while the peer is open, so that
// two processes never share the IPFS repository or the raft log.
type Dir struct {
	root string
	lock *flock.Flock
}

// Create creates an empty data directory, unless it exists.
func Create(root string) error {
	if err := os.MkdirAll(root, 0o700); err != nil {
		return fmt.Errorf("create data directory %s: %w; set data_dir to a directory that this "+
			"user can write", root, err)
	}
	return nil
}

// Open locks a data directory, and creates it if needed. Close must be called.
func Open(root string) (*Dir, error) {
	if err := Create(root); err != nil {
		return nil, err
	}
	lock := flock.New(filepath.Join(root, "lock"))
	held, err := lock.TryLock()
	if err != nil {
		return nil, fmt.Errorf("lock data directory %s: %w", root, err)
	}
	if !held {
		return nil, fmt.Errorf("open %s: %w; stop that one or choose another data_dir", root,
			ErrInUse)
	}
	d := &Dir{root: root, lock: lock}
	err = d.finishSetAside()
	if err == nil {
		err = os.MkdirAll(d.Cluster(), 0o700)
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("create data directory %s: %w", d.Cluster(), err), d.Close())
	}
	return d, nil
}

// HasPeer reports whether a peer has run in a data directory. It looks for files that every release
// creates, because an operator may prepare folders, links, keys and identities beforehand. A file
// that cannot be checked counts as present.
func HasPeer(root string) bool {
	for _, name := range []string{"cluster/log/meta", "ipfs/underlay-pins/LOCK"} {
		if _, err := os.Stat(filepath.Join(root, name)); !errors.Is(err, fs.ErrNotExist) {
			return true
		}
	}
	return false
}

// AwaitsCluster reports whether the peer of a data directory has yet to enter its first cluster: it
// has never run, or it has neither agreed on first members nor caught up with any. It reports false
// if it cannot tell. The peer may be running.
func AwaitsCluster(root string) bool {
	d := Paths(root)
	if aside, err := d.SetAsideDirs(); len(aside) > 0 || err != nil {
		return errors.Is(err, fs.ErrNotExist)
	}
	if _, err := os.Stat(d.Genesis()); !errors.Is(err, fs.ErrNotExist) {
		return false
	}
	_, err := os.Stat(filepath.Join(d.Cluster(), "incomplete")) // package consensus writes it
	return err == nil || !HasPeer(root)
}

// Paths returns a data directory only for the paths of its files. It holds no lock.
func Paths(root string) *Dir { return &Dir{root: root} }

func (d *Dir) IPFS() string         { return filepath.Join(d.root, "ipfs") }
func (d *Dir) Cluster() string      { return filepath.Join(d.root, "cluster") }
func (d *Dir) identityFile() string { return filepath.Join(d.root, "cluster", "identity.json") }
func (d *Dir) identityCopy() string {
	return filepath.Join(d.root, "cluster", "identity.copy.json")
}
func (d *Dir) SecretFile() string { return filepath.Join(d.root, "cluster", "secret") }
func (d *Dir) SwarmKey() string   { return filepath.Join(d.root, "ipfs", "swarm.key") }
func (d *Dir) Secrets() string    { return filepath.Join(d.root, "cluster", "secrets.json") }
func (d *Dir) Genesis() string    { return filepath.Join(d.root, "cluster", "genesis.json") }
func (d *Dir) Settings() string   { return filepath.Join(d.root, "cluster", "settings.json") }
func (d *Dir) Outages() string    { return filepath.Join(d.root, "cluster", "outages.json") }
func (d *Dir) Checkpoint() string { return filepath.Join(d.root, "cluster", "checkpoint") }
func (d *Dir) Scratch() string    { return filepath.Join(d.root, "scratch") }

// Close releases the lock. A peer calls it last.
func (d *Dir) Close() error {
	if err := d.lock.Unlock(); err != nil {
		return fmt.Errorf("unlock data directory %s: %w", d.root, err)
	}
	return nil
}

// Identity returns the identity of the cluster host, which the first start creates. It is
// stored twice, because no other peer has a copy. Each copy repairs the other.
func (d *Dir) Identity() (*clusterconfig.Identity, error) {
	ident, err := readIdentity(d.identityFile())
	spare, spareErr := readIdentity(d.identityCopy())
	switch {
	case err == nil && spareErr == nil && spare.ID == ident.ID:
		return ident, nil
	case err == nil:
		_ = writeIdentity(d.identityCopy(), ident) // on a full disk the next start repairs it
		return ident, nil
	case spareErr == nil:
		_ = writeIdentity(d.identityFile(), spare)
		return spare, nil
	case !errors.Is(err, fs.ErrNotExist), !errors.Is(spareErr, fs.ErrNotExist):
		return nil, fmt.Errorf("read peer identity %s: %w; its copy: %w", d.identityFile(), err, spareErr)
	}
	ident, err = clusterconfig.NewIdentity()
	if err != nil {
		return nil, fmt.Errorf("make peer identity: %w", err)
	}
	return ident, errors.Join(writeIdentity(d.identityFile(), ident),
		writeIdentity(d.identityCopy(), ident))
}

// readIdentity reads an identity, and checks that its key works and belongs to its ID.
func readIdentity(file string) (*clusterconfig.Identity, error) {
	raw, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	ident := &clusterconfig.Identity{}
	if err := ident.LoadJSON(raw); err != nil {
		return nil, err
	}
	return ident, keycheck.Verify(ident.ID.String(), ident.PrivateKey)
}

func writeIdentity(file string, ident *clusterconfig.Identity) error {
	raw, err := ident.ToJSON()
	if err != nil {
		return fmt.Errorf("encode peer identity: %w", err)
	}
	return disk.WritePrivate(file, raw)
}

// errNoSecret reports a peer that is configured with other peers but no cluster secret.
var errNoSecret = errors.New("cluster.peers names other peers, but cluster.secret is empty; give " +
	"all of them the same secret")

// Secret returns the configured cluster secret, or the one from an earlier start. A standalone peer
// generates one if there is none.
func (d *Dir) Secret(configured []byte,
	alone bool) (secret []byte, generated bool, err error) {
	if len(configured) > 0 {
		return configured, false, nil
	}
	raw, err := os.ReadFile(d.SecretFile())
	switch {
	case err == nil:
		secret, err = hex.DecodeString(strings.TrimSpace(string(raw)))
		if err != nil || len(secret) != secretLen {
			return nil, false, fmt.Errorf("read cluster secret %s: not %d hexadecimal digits",
				d.SecretFile(),
				2*secretLen)
		}
		return secret, false, nil
	case !errors.Is(err, fs.ErrNotExist):
		return nil, false, fmt.Errorf("read cluster secret: %w", err)
	case !alone:
		return nil, false, errNoSecret
	}
	secret = make([]byte, secretLen)
	if _, err := rand.Read(secret); err != nil {
		return nil, false, fmt.Errorf("make cluster secret: %w", err)
	}
	return secret, true, disk.WritePrivate(d.SecretFile(), []byte(hex.EncodeToString(secret)+"\n"))
}
