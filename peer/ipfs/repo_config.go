package ipfs

import (
	"fmt"
	"path/filepath"
	"reflect"

	kuboconfig "github.com/ipfs/kubo/config"
	serialize "github.com/ipfs/kubo/config/serialize"
	"github.com/ipfs/kubo/repo"

	"github.com/underlay/underlay/internal/disk"
)

// SetConfig replaces the configuration of a running node, whose repository is in dir. Settings that
// kubo reads once take effect at the next start. The configuration must not change concurrently.
func SetConfig(r repo.Repo, dir string, tree map[string]any) error {
	file := filepath.Join(dir, kuboconfig.DefaultConfigFile)
	if err := writeNodeConfig(file, tree); err != nil {
		return fmt.Errorf("write configuration of the node: %w", err)
	}
	// The repository reads its file only when it sets a key. Then it also writes the file, without a
	// sync, so the file is written again below.
	if err := r.SetConfigKey("Datastore", tree["Datastore"]); err != nil {
		return fmt.Errorf("reload configuration of the node: %w", err)
	}
	if err := replaceConfig(file, tree); err != nil {
		return fmt.Errorf("write configuration of the node: %w", err)
	}
	return nil
}

// withoutOldStore returns a configuration without Datastore.Type and Datastore.Path. Kubo accepts
// them in an open repository, and refuses to open one that has them.
func withoutOldStore(tree map[string]any) (map[string]any, error) {
	conf, err := kuboconfig.FromMap(tree)
	if err != nil || conf.Datastore.Type+conf.Datastore.Path == "" {
		return tree, err
	}
	conf.Datastore.Type, conf.Datastore.Path = "", ""
	return kuboconfig.ToMap(conf)
}

// writeNodeConfig skips an unchanged file, so that a peer starts on a full or read-only disk.
func writeNodeConfig(file string, tree map[string]any) error {
	var old map[string]any
	if err := serialize.ReadConfigFile(file, &old); err == nil && reflect.DeepEqual(old, tree) {
		return nil
	}
	return replaceConfig(file, tree)
}

func replaceConfig(file string, tree map[string]any) error {
	raw, err := kuboconfig.Marshal(tree)
	if err != nil {
		return err
	}
	return disk.WritePrivate(file, raw)
}
