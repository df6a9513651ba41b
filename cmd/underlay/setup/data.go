package setup

import (
	"bytes"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/underlay/underlay/internal/textfile"
	"github.com/underlay/underlay/peer/datadir"
	"github.com/underlay/underlay/peer/members/secrets"
)

// This file judges the data directory. A peer keeps the secret of its data, whatever its settings
// say, so the two must belong together.

// knownSecrets returns the secrets that the peer in a data directory has had, the one in use first.
// It returns none if no peer has run there.
func knownSecrets(dir string) (all [][]byte, err error) {
	raw, err := secrets.Known(datadir.Paths(dir).Secrets())
	if errors.Is(err, fs.ErrNotExist) && !datadir.HasPeer(dir) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("read the secret in use: %w", err)
	}
	for _, secret := range raw {
		all = append(all, hex.AppendEncode(nil, secret))
	}
	return all, nil
}

func hasSecret(all [][]byte, secret []byte) bool {
	return slices.ContainsFunc(all, func(one []byte) bool { return bytes.EqualFold(one, secret) })
}

// sameCluster reports whether two secrets are equal, or this host's cluster has had both.
func (p *plan) sameCluster(a, b []byte) bool {
	known, _ := knownSecrets(p.now.DataDir) // checkData reports the error
	return bytes.EqualFold(a, b) || hasSecret(known, a) && hasSecret(known, b)
}

// hasEarlierSecret reports whether the settings have missed a change of the secret.
func (p *plan) hasEarlierSecret() bool {
	known, _ := knownSecrets(p.now.DataDir) // the callers have read both before
	own, _ := secretFile().read(p.now)
	return len(known) > 0 && hasSecret(known[1:], own)
}

// checkData refuses a data directory unless it is unused, or belongs to this installation and to
// the cluster of the secret. With lostSettings it need only belong to that cluster.
func (p *plan) checkData(secret []byte, lostSettings bool) {
	dir := p.now.DataDir
	known, err := knownSecrets(dir)
	switch {
	case err != nil && p.isSetUp():
		p.conflicts = append(p.conflicts, err)
	case hasSecret(known, secret) && (p.isSetUp() || lostSettings):
	case len(known) > 0 && (p.isSetUp() || lostSettings):
		p.conflict("%s has a peer that does not know this secret: it is of another cluster, or has "+
			"missed a change of the secret. %s", dir, p.startOver())
	case len(known) > 0 || err != nil:
		p.conflict("%s has a peer that \"underlay init\" and \"underlay join\" have not set up. If it "+
			"has lost its settings, run \"underlay join\" with a ticket of another member. If it works, "+
			"it needs neither, and \"underlay peers invite HOST\" adds hosts to its cluster. %s", dir,
			p.startOver())
	case !p.isSetUp():
		if err := checkUnused(dir); err != nil {
			p.conflicts = append(p.conflicts, err)
		}
	}
}

func (p *plan) startOver() string {
	return fmt.Sprintf("To start over, stop the peer, and move the content of %s and %s away.",
		p.now.DataDir, filepath.Dir(p.doc.Name))
}

// checkUnused refuses a directory with more than an operator may prepare for a new peer.
func checkUnused(dir string) error {
	entries, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("data_dir: %w", err)
	}
	prepared := []string{"lost+found", "denylists", "ipfs"}
	if _, err := os.Stat(filepath.Join(dir, "ipfs", "config")); err == nil { // a repository of kubo
		prepared = prepared[:2]
	}
	for _, e := range entries {
		if !slices.Contains(prepared, e.Name()) {
			return fmt.Errorf("data_dir: %s is not empty, it has %q; empty it, or set another directory",
				dir, e.Name())
		}
	}
	return nil
}

// readSwarmKey returns the key of a private IPFS network in a data directory, or nil.
func readSwarmKey(dir string) ([]byte, error) {
	key, err := textfile.Read(datadir.Paths(dir).SwarmKey())
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("read the swarm key: %w", err)
	}
	return key, nil
}

// requireSwarmKey gives the node the key of the cluster's IPFS network, which is nil for most.
func (p *plan) requireSwarmKey(key []byte) {
	path := datadir.Paths(p.now.DataDir).SwarmKey()
	switch have, err := readSwarmKey(p.now.DataDir); {
	case err != nil:
		p.conflicts = append(p.conflicts, err)
	case have == nil && key != nil:
		p.files = append(p.files, newFile{path, key})
	case !bytes.Equal(bytes.TrimSpace(have), bytes.TrimSpace(key)):
		p.conflict("%s differs from the cluster's, and is never replaced; if it is wrong, remove it",
			path)
	}
}
