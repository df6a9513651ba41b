// Package runfile lets the command line find the peers that its user runs on this machine. Root
// also finds the system's service. Each running peer has a small file with the address of its API,
// and locks it. An unlocked file belongs to a killed peer.
package runfile

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/gofrs/flock"

	"github.com/underlay/underlay/internal/disk"
	"github.com/underlay/underlay/internal/textfile"
)

// Peer is the content of a peer's file.
type Peer struct {
	Name    string `json:"name"`
	DataDir string `json:"data_dir"`
	API     string `json:"api"` // URL
	PID     int    `json:"pid"`
	// Cluster is the same for all members of a cluster, and does not reveal their secret.
	Cluster string `json:"cluster"`
	// TokenFile is a file with a token for the API, for users who can read it; empty: none.
	TokenFile string `json:"token_file,omitempty"`
	// CertFile holds the API's certificate; empty: it serves plain HTTP.
	CertFile string `json:"cert_file,omitempty"`
	// SelfSigned is the API's self-signed certificate in PEM form, or empty. An Entry stores it in a
	// file, which it names in CertFile.
	SelfSigned string `json:"-"`
	// ConfigFile is the peer's settings file; empty: none, or unknown.
	ConfigFile string `json:"config_file,omitempty"`
	// Shared is config.Config.SharedDigest of the settings in use; empty: unknown.
	Shared string `json:"shared,omitempty"`
	// Gateway is the gateway's URL. Its host is unspecified if it listens on all addresses.
	Gateway string `json:"gateway,omitempty"`

	// user is the ID of the peer's user if root has found the peer of another user, otherwise 0.
	user int
}

// Token returns the token in TokenFile, or "" if there is none or it cannot be read. Root reads it
// only if the peer's user is its owner or in its group. Otherwise that user could make root send
// any file to an API.
func (p Peer) Token() string {
	file, err := os.Open(p.TokenFile)
	if err != nil {
		return ""
	}
	defer file.Close()
	if info, err := file.Stat(); err != nil || p.user != 0 && !grantedTo(p.user, info) {
		return ""
	}
	raw, _ := io.ReadAll(io.LimitReader(file, textfile.MaxBytes)) // a truncated token is refused
	return strings.TrimSpace(string(textfile.ToUTF8(raw)))
}

const (
	suffix  = ".json"
	lockExt = ".lock"
)

// serviceDir has the file of the peer that the systemd unit runs. Only root and the service's user
// can read it.
const serviceDir = "/run/underlay/underlay"

// Dirs returns the directories with run files, the one for new files first. These are the directory
// of the login session, which a reboot clears, the user's cache, and that of the system's service.
// The list is empty for a user without the first two.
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
	if len(dirs) > 0 && !slices.Contains(dirs, serviceDir) {
		dirs = append(dirs, serviceDir)
	}
	return dirs
}

// Entry is the file of a running peer.
type Entry struct {
	path   string
	lock   *flock.Flock
	public string // the directory with the files for other users; empty: none

	mu      sync.Mutex
	written Peer
	shared  bool // shareCertificate may have written files
}

var errTaken = errors.New("another process runs this peer")

// Announce writes the file of a peer. Close removes it.
func Announce(dir string, p Peer) (*Entry, error) { return announceIn(dir, serviceDir, p) }

func announceIn(dir, service string, p Peer) (*Entry, error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, fmt.Errorf("make directory of running peers: %w", err)
	}
	path := filepath.Join(dir, fileName(p))
	lock := flock.New(path+lockExt, flock.SetPermissions(0o600))
	// Retry for a moment, because Find takes each lock briefly.
	ctx, cancel := context.WithTimeoutCause(context.Background(), 300*time.Millisecond, errTaken)
	defer cancel()
	if _, err := lock.TryLockContext(ctx, 20*time.Millisecond); err != nil {
		return nil, fmt.Errorf("announce the peer in %s: %w", dir, cmp.Or(context.Cause(ctx), err))
	}
	e := &Entry{path: path, lock: lock}
	if dir == service {
		e.public = filepath.Dir(service)
	}
	if err := e.Update(p); err != nil {
		return nil, errors.Join(fmt.Errorf("announce the peer in %s: %w", dir, err), e.Close())
	}
	return e, nil
}

// Update rewrites the file if p has changed. Any goroutine may call it before Close.
func (e *Entry) Update(p Peer) error {
	e.mu.Lock()
	defer e.mu.Unlock()
	if p == e.written {
		return nil
	}
	stored, err := e.shareCertificate(p)
	if err != nil {
		return err
	}
	raw, _ := json.Marshal(stored) // strings and numbers always encode
	err = disk.WritePrivate(e.path, append(raw, '\n'))
	if err == nil {
		e.written = p
	}
	return err
}

// fileName returns the file's name, which stays the same across restarts of a peer.
func fileName(p Peer) string {
	sum := sha256.Sum256([]byte(p.DataDir))
	return hex.EncodeToString(sum[:8]) + suffix
}

// Close removes the file. It may be called twice. The lock file stays, because removing it could
// take it from a starting peer.
func (e *Entry) Close() error {
	err := os.Remove(e.path)
	if errors.Is(err, os.ErrNotExist) {
		err = nil
	}
	return errors.Join(err, e.removeCertificate(), e.lock.Close())
}

// Find returns the running peers, ordered by name. It skips unreadable files and those of other
// users, except that root trusts the system's service. Other users get that service if they have no
// peer of their own, and it has a self-signed certificate.
func Find(dirs []string) []Peer { return find(dirs, serviceDir) }

func find(dirs []string, service string) []Peer {
	var found []Peer
	for _, dir := range dirs {
		owner, ok := soleWriter(dir)
		if owner == os.Getuid() {
			owner = 0
		} else {
			ok = ok && os.Getuid() == 0 && dir == service
		}
		if !ok {
			continue
		}
		names, _ := fs.Glob(os.DirFS(dir), "*"+suffix) // the pattern is well formed
		for _, name := range names {
			if p, ok := read(filepath.Join(dir, name)); ok {
				p.user = owner
				found = append(found, p)
			}
		}
	}
	if len(found) == 0 && slices.Contains(dirs, service) {
		return findPublic(service)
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

// soleWriter returns the owner of a directory, if no other user can write to it. That matters,
// because clients send credentials to the addresses in its files.
func soleWriter(dir string) (uid int, ok bool) {
	info, err := os.Stat(dir)
	if err != nil || !info.IsDir() || info.Mode().Perm()&0o022 != 0 {
		return 0, false
	}
	return int(info.Sys().(*syscall.Stat_t).Uid), true
}

// grantedTo reports whether a user may read a file as its owner or through its group. The mode for
// all other users proves nothing, because an inaccessible directory may protect the file.
func grantedTo(uid int, file os.FileInfo) bool {
	stat := file.Sys().(*syscall.Stat_t)
	if int(stat.Uid) == uid {
		return true
	}
	u, err := user.LookupId(strconv.Itoa(uid))
	if err != nil || file.Mode().Perm()&0o040 == 0 {
		return false
	}
	groups, _ := u.GroupIds() // none after an error
	return slices.Contains(groups, strconv.Itoa(int(stat.Gid)))
}
