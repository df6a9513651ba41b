package settings

import (
	"bytes"
	"crypto/ed25519"
	"encoding/base64"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"sync"

	serialize "github.com/ipfs/kubo/config/serialize"
	"github.com/ipfs/kubo/repo"
	"github.com/ipfs/kubo/repo/fsrepo"
	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/peer"

	kuboconfig "github.com/ipfs/kubo/config"
)

// placeholders replace settings in a scratch repository: a store in memory, and a fixed identity.
// Kubo needs an ID and a key that match.
func placeholders() []Change {
	id, key := dummyIdentity()
	return []Change{
		{Path: Path{"Datastore", "Spec"}, Value: map[string]any{"type": "mem"}},
		{Path: Path{"Identity", "PeerID"}, Value: id},
		{Path: Path{"Identity", "PrivKey"}, Value: key},
	}
}

// dummyIdentity is an identity with a publicly known key.
var dummyIdentity = sync.OnceValues(func() (id, key string) {
	// It fails only when the reader does.
	private, _, _ := crypto.GenerateEd25519Key(bytes.NewReader(make([]byte, ed25519.SeedSize)))
	// Never fails.
	raw, _ := crypto.MarshalPrivateKey(private)
	// Never fails.
	self, _ := peer.IDFromPrivateKey(private)
	return self.String(), base64.StdEncoding.EncodeToString(raw)
})

// runInScratchRepo calls run with the directory of an IPFS repository that contains only a
// configuration, and returns the configuration afterwards. The repository is private to this call
// and is removed at its end.
func runInScratchRepo(dir string, before Tree, run func(repo string)) (after Tree, err error) {
	if err := os.RemoveAll(dir); err != nil { // left over from a process that was killed
		return nil, fmt.Errorf("clear scratch repository: %w", err)
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	scratch := Apply(before, placeholders())
	spec := map[string]any{"type": "mem"}
	if err := fsrepo.Init(dir,
		&kuboconfig.Config{Datastore: kuboconfig.Datastore{Spec: spec}}); err != nil {
		return nil, fmt.Errorf("make scratch repository: %w", err)
	}
	r, err := fsrepo.Open(dir) // so that it stays open between commands, like a node's
	if err != nil {
		return nil, fmt.Errorf("open scratch repository: %w", err)
	}
	defer func() { err = errors.Join(err, r.Close()) }()
	// The settings come last, because kubo refuses to open a repository with some of them.
	file := filepath.Join(dir, kuboconfig.DefaultConfigFile)
	if err := serialize.WriteConfigFile(file, scratch); err != nil {
		return nil, fmt.Errorf("write configuration of scratch repository: %w", err)
	}
	if err := r.SetConfigKey("Datastore.Spec", spec); err != nil { // this reads the file again
		return nil, fmt.Errorf("load configuration of scratch repository: %w", err)
	}
	run(dir)
	after, err = readRepoConfig(r, file)
	if err != nil {
		return nil, err
	}
	var kept []Path
	for _, c := range placeholders() {
		if value, _ := lookup(after, c.Path); reflect.DeepEqual(value, c.Value) {
			kept = append(kept, c.Path)
		}
	}
	return Apply(after, copyPaths(after, before, kept)), nil
}

// readRepoConfig reads a repository's configuration. It uses the configuration in memory, because
// kubo leaves removed settings in the file, where they would come back with the next start.
func readRepoConfig(r repo.Repo, file string) (Tree, error) {
	var tree Tree
	if err := serialize.ReadConfigFile(file, &tree); err != nil {
		return nil, fmt.Errorf("read configuration of scratch repository: %w", err)
	}
	conf, err := r.Config()
	if err != nil {
		return nil, fmt.Errorf("read configuration of scratch repository: %w", err)
	}
	inMemory, err := kuboconfig.ToMap(conf)
	if err != nil {
		return nil, err
	}
	written, err := kuboconfig.FromMap(tree)
	if err != nil {
		return nil, err
	}
	onDisk, err := kuboconfig.ToMap(written)
	if err != nil {
		return nil, err
	}
	return Apply(tree, Diff(onDisk, inMemory)), nil
}
