package ipfs

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"

	"github.com/cockroachdb/pebble/v2"
	"github.com/ipfs/go-datastore"
	pebbleds "github.com/ipfs/go-ds-pebble"
	kuboconfig "github.com/ipfs/kubo/config"
	"github.com/ipfs/kubo/repo"
	"github.com/ipfs/kubo/repo/fsrepo"

	"github.com/underlay/underlay/internal/database"
	"github.com/underlay/underlay/internal/disk"
	"github.com/underlay/underlay/peer/ipfs/blocks"
)

// datastoreDir is kubo's own store in the repository, for everything except blocks.
const datastoreDir = "datastore"

// blockStoreType is the name of the block store in kubo's configuration.
const blockStoreType = "underlay-packs"

// pebbleStoreType is the name of the store for everything else.
const pebbleStoreType = "underlay-pebble"

// datastoreSpec selects the stores: packs for blocks, which are synced before a pin is
// acknowledged, and Pebble for everything else.
func datastoreSpec() map[string]any {
	return specWith(map[string]any{"mountpoint": "/blocks", "type": blockStoreType})
}

// coldDatastoreSpec is the datastoreSpec of a repository that may have cold packs.
func coldDatastoreSpec() map[string]any {
	return specWith(map[string]any{"mountpoint": "/blocks", "type": blockStoreType, "cold": true})
}

func specWith(blockMount map[string]any) map[string]any {
	return map[string]any{"type": "mount",
		"mounts": []any{blockMount, map[string]any{"mountpoint": "/", "type": pebbleStoreType}}}
}

// packsSpec is a placeholder used when kubo opens a repository. nodeRepo opens the real store,
// because kubo's configuration has no place for its options.
type packsSpec struct{ cold bool }

func blockStoreConfig(spec map[string]any) (fsrepo.DatastoreConfig, error) {
	return packsSpec{cold: spec["cold"] == true}, nil
}

// DiskSpec implements fsrepo.DatastoreConfig. Release 0.1 refuses a repository with an unknown
// specification, and so does release 0.7, whose error quotes it.
func (s packsSpec) DiskSpec() fsrepo.DiskSpec {
	spec := map[string]any{"type": blockStoreType, "path": blocks.Dir}
	if s.cold {
		spec["cold"] = "needs underlay 0.8 or later"
	}
	return spec
}

// Create implements fsrepo.DatastoreConfig.
func (packsSpec) Create(string) (repo.Datastore, error) {
	return datastore.NewNullDatastore(), nil
}

// pebbleSpec is like kubo's Pebble datastore, but survives a full disk.
type pebbleSpec struct{ path string }

// pebbleStoreConfig gets a path when kubo opens additional stores, for the keys that it announces.
func pebbleStoreConfig(spec map[string]any) (fsrepo.DatastoreConfig, error) {
	path, _ := spec["path"].(string)
	return pebbleSpec{cmp.Or(path, datastoreDir)}, nil
}

// DiskSpec implements fsrepo.DatastoreConfig. It matches kubo's, which has the same files.
func (pebbleSpec) DiskSpec() fsrepo.DiskSpec {
	return map[string]any{"type": "pebbleds", "path": datastoreDir}
}

// Create implements fsrepo.DatastoreConfig.
func (s pebbleSpec) Create(dir string) (repo.Datastore, error) {
	options := &pebble.Options{FormatMajorVersion: pebble.FormatNewest}
	volume := new(disk.Volume)
	database.Guard(options, "datastore of the IPFS node", slog.Default(), nil, volume)
	store, err := pebbleds.NewDatastore(filepath.Join(dir, s.path), pebbleds.WithPebbleOpts(options))
	if err != nil {
		return nil, err
	}
	return pebbleStore{store, volume}, nil
}

// pebbleStore is the datastore of a pebbleSpec.
type pebbleStore struct {
	*pebbleds.Datastore
	volume *disk.Volume
}

// errUnsaved reports a closed pebbleStore whose last changes are lost.
var errUnsaved = errors.New("the datastore has not saved its last changes")

// Check implements datastore.CheckedDatastore, which kubo's wrappers pass on. It may be called
// after Close. An error from Close itself would make kubo keep the lock of the repository.
func (s pebbleStore) Check(context.Context) error {
	if s.volume.Unsaved() {
		return errUnsaved
	}
	return nil
}

// isUnsaved reports whether kubo's closed datastore has lost its last changes.
func isUnsaved(store datastore.Datastore) bool {
	checked, ok := store.(datastore.CheckedDatastore)
	return ok && errors.Is(checked.Check(context.Background()), errUnsaved)
}

// isDamagedCopy reports whether damaged is a damaged copy of text: only a few bytes differ.
func isDamagedCopy(damaged, text []byte) bool {
	if len(damaged) != len(text) {
		return false
	}
	differ := 0
	for i := range text {
		if damaged[i] != text[i] {
			differ++
		}
	}
	return 0 < differ && differ <= 4
}

const (
	specFile = "datastore_spec"
	// firstSpec is the specification of builds before packs.
	firstSpec = `{"mounts":[{"mountpoint":"/blocks","path":"blocks",` +
		`"shardFunc":"/repo/flatfs/shard/v1/next-to-last/2","type":"flatfs"},` +
		`{"mountpoint":"/","path":"datastore","type":"pebbleds"}],"type":"mount"}`
	// coldSpec is the stored form of coldDatastoreSpec.
	coldSpec = `{"mounts":[{"cold":"needs underlay 0.8 or later","mountpoint":"/blocks",` +
		`"path":"packs","type":"underlay-packs"},` +
		`{"mountpoint":"/","path":"datastore","type":"pebbleds"}],"type":"mount"}`
)

// hasColdSpec reports whether writeColdSpec has changed a repository.
func hasColdSpec(dir string) bool {
	stored, _ := os.ReadFile(filepath.Join(dir, specFile)) // upgradeSpec reports the error
	return strings.TrimSpace(string(stored)) == coldSpec || isDamagedCopy(stored, []byte(coldSpec))
}

// writeColdSpec durably changes the specification of an open repository. Each start derives kubo's
// configuration from that file, so no second file must change with it.
func writeColdSpec(dir string) error {
	if hasColdSpec(dir) {
		return nil
	}
	if err := disk.WritePrivate(filepath.Join(dir, specFile), []byte(coldSpec)); err != nil {
		return fmt.Errorf("mark IPFS repository %s as one with cold packs: %w", dir, err)
	}
	return nil
}

// upgradeSpec changes the specification of a repository of release 0.1 to packs. It returns false
// for a node that uses another block store.
func upgradeSpec(dir string, settings map[string]any) (packed bool, err error) {
	conf, err := kuboconfig.FromMap(settings)
	if err != nil {
		return false, err
	}
	wanted, err := fsrepo.AnyDatastoreConfig(conf.Datastore.Spec)
	if err != nil {
		return false, fmt.Errorf("ipfs.Datastore.Spec: %w", err)
	}
	spec := wanted.DiskSpec().Bytes()
	if !bytes.Contains(spec, []byte(`"`+blockStoreType+`"`)) {
		return false, nil
	}
	file := filepath.Join(dir, specFile)
	old, err := os.ReadFile(file)
	if err != nil {
		return false, err
	}
	if strings.TrimSpace(string(old)) != firstSpec && !isDamagedCopy(old, spec) {
		return true, nil // kubo compares the specification
	}
	if err := disk.WritePrivate(file, spec); err != nil {
		return false, fmt.Errorf("upgrade IPFS repository %s: %w", dir, err)
	}
	return true, nil
}
