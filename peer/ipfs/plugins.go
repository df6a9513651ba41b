package ipfs

import (
	"fmt"
	"sync"

	mprome "github.com/ipfs/go-metrics-prometheus"
	"github.com/ipfs/kubo/core"
	"github.com/ipfs/kubo/plugin/loader"
	"github.com/ipfs/kubo/repo/fsrepo"
)

// noRepo is a repository without plugins and denylists, because kubo would load them for the whole
// process. An empty name would mean the working directory.
const noRepo = "/nonexistent"

// loadPlugins registers the plugins of the process: kubo's datastores and codecs, the block store,
// the replaced parts of kubo, and the metrics of its libraries. It runs once, for any number of
// nodes.
var loadPlugins = sync.OnceValue(func() error {
	plugins, err := loader.NewPluginLoader(noRepo)
	if err != nil {
		return fmt.Errorf("load kubo's plugins: %w", err)
	}
	if err := plugins.Initialize(); err != nil {
		return fmt.Errorf("initialize kubo's plugins: %w", err)
	}
	if err := plugins.Inject(); err != nil {
		return fmt.Errorf("register kubo's plugins: %w", err)
	}
	if err := fsrepo.AddDatastoreConfigHandler(blockStoreType, blockStoreConfig); err != nil {
		return fmt.Errorf("register the datastores: %w", err)
	}
	if err := fsrepo.AddDatastoreConfigHandler(pebbleStoreType, pebbleStoreConfig); err != nil {
		return fmt.Errorf("register the datastores: %w", err)
	}
	core.RegisterFXOptionFunc(replaceParts)
	if err := mprome.Inject(); err != nil {
		return fmt.Errorf("register the metrics of kubo's libraries: %w", err)
	}
	return nil
})
