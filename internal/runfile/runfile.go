// Package runfile lets the command line find the peers that its user runs on this machine. Each
// running peer has a small file with the address of its API, and locks it. An unlocked file belongs
// to a peer that was killed.
package runfile

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/gofrs/flock"

	"github.com/underlay/underlay/internal/privatefile"
)

// Peer is the content of a peer's file.
type Peer struct {
	Name    string `json:"name"`
	DataDir string `json:"data_dir"`
	API     string `json:"api"` // URL
	PID     int    `json:"pid"`
	// Cluster is equal for peers with the same secret, but does not reveal the secret.
	Cluster string `json:"cluster"`
	// TokenFile is a file with a token for the API, for users who can read it; empty: none.
	TokenFile string `json:"token_file,omitempty"`
	// CertFile holds the certificate that the API shows; empty: it speaks HTTP.
	CertFile string `json:"cert_file,omitempty"`
	// Gateway is the gateway's URL. Its host is unspecified if it listens on all addresses.
	Gateway string `json:"gateway,omitempty"`
}

const (
	suffix  = ".json"
	lockExt = ".lock"
)

// Dirs returns the directories with the user's files, the one for new files first. These are the
// directory of the login session, which a reboot clears, and the cache. The list is empty for a
// user without either.
func Dirs(getenv func(string) (string, bool)) []string {
	var dirs []string
	for _, d := range []struct{ variable, below string }{
		{"XDG_RUNTIME_DIR", "underlay"},
		{"HOME", filepath.Join(".cache", "underlay", "run")},
	} {
		if base, ok := getenv(d.variable); ok && filepath.IsAbs(base) {
			dirs = append(dirs, filepath.Join(base, d.below))
		}
	}
	return dirs
}

// Entry is the file of a running peer.
type Entry struct {
	path string
	lock *flock.Flock
}

// errTaken: another process runs the same peer.
var errTaken = errors.New("another process runs this peer")

// Announce writes the file of a peer. Close removes it.
func Announce(dir string, p Peer) (*Entry, error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, fmt.Errorf("make directory of running peers: %w", err)
	}
	path := filepath.Join(dir, fileName(p))
	lock := flock.New(path+lockExt, flock.SetPermissions(0o600))
	if err := acquire(lock); err != nil {
		return nil, fmt.Errorf("announce the peer in %s: %w", dir, err)
	}
	e := &Entry{path: path, lock: lock}
	if err := write(path, p); err != nil {
		return nil, errors.Join(fmt.Errorf("announce the peer in %s: %w", dir, err), e.Close())
	}
	return e, nil
}

// acquire takes the lock. It retries for a moment, because Find takes each lock briefly.
func acquire(lock *flock.Flock) error {
	ctx, cancel := context.WithTimeoutCause(context.Background(), 300*time.Millisecond, errTaken)
	defer cancel()
	if _, err := lock.TryLockContext(ctx, 20*time.Millisecond); err != nil {
		if cause := context.Cause(ctx); cause != nil {
			return cause
		}
		return err
	}
	return nil
}

// fileName returns the file's name, which is the same for every start of a peer.
func fileName(p Peer) string {
	sum := sha256.Sum256([]byte(p.DataDir))
	return hex.EncodeToString(sum[:8]) + suffix
}

func write(path string, p Peer) error {
	raw, err := json.Marshal(p)
	if err != nil {
		return err
	}
	return privatefile.Write(path, append(raw, '\n'))
}

// Close removes the file. It may be called twice. The lock file stays, because removing it could
// take it from a starting peer.
func (e *Entry) Close() error {
	err := os.Remove(e.path)
	if errors.Is(err, os.ErrNotExist) {
		err = nil
	}
	return errors.Join(err, e.lock.Close())
}

// Find returns the running peers, ordered by name. It skips files that it cannot read and those of
// other users.
func Find(dirs []string) []Peer {
	var found []Peer
	for _, dir := range dirs {
		if !private(dir) {
			continue
		}
		names, _ := fs.Glob(os.DirFS(dir), "*"+suffix) // the pattern is well formed
		for _, name := range names {
			if p, ok := read(filepath.Join(dir, name)); ok {
				found = append(found, p)
			}
		}
	}
	slices.SortStableFunc(found, func(a, b Peer) int {
		return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.API, b.API))
	})
	return found
}

// read returns the content of a file if its peer is running.
func read(path string) (Peer, bool) {
	raw, err := os.ReadFile(path)
	if err != nil {
		return Peer{}, false
	}
	p, ok := parse(raw)
	if !ok {
		return p, false
	}
	lock := flock.New(path+lockExt, flock.SetFlag(os.O_RDONLY))
	free, err := lock.TryRLock()
	if err != nil || free {
		_ = lock.Close() // the peer is gone
		return p, false
	}
	return p, true
}

// parse parses a file. It refuses a peer without an API.
func parse(raw []byte) (p Peer, ok bool) {
	err := json.Unmarshal(raw, &p)
	return p, err == nil && p.API != ""
}
