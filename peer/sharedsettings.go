package peer

import (
	"path/filepath"

	kuboconfig "github.com/ipfs/kubo/config"

	"github.com/underlay/underlay/peer/datadir"
	"github.com/underlay/underlay/peer/ipfs"
	"github.com/underlay/underlay/peer/shared/settings"
)

// NodeSettings returns the node's configuration as it was set, with the values that the node
// ignores. The caller must not change it.
func (p *Peer) NodeSettings() (*kuboconfig.Config, error) { return ipfs.StoredConfig(p.node) }

// SharedSettings returns the node's settings that were changed through the API, as the peer in a
// data directory last knew them. It only reads, so the peer may be running.
func SharedSettings(dataDir string) (map[string]any, error) {
	dir := datadir.Paths(dataDir)
	nodeFile := filepath.Join(dir.IPFS(), kuboconfig.DefaultConfigFile)
	return settings.ReadChanged(dir.Settings(), nodeFile)
}
