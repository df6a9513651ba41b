package config

import (
	"encoding/json"
	"os"
	"path/filepath"

	kuboconfig "github.com/ipfs/kubo/config"
)

// PrivateMarker is the file in the data directory of a peer that has been outside the public IPFS
// network. The daemon creates it.
const PrivateMarker = "was-private"

// WithNetworkOfData returns c with the default of public_network that suits its data directory:
// false if the peer has been private or has a swarm key. [Load] applies it; [Document.Read] does
// not.
func (c Config) WithNetworkOfData() Config {
	if c.IsPublicByDefault() && (c.WasPrivate() || c.dataHas("ipfs/swarm.key")) {
		c.PublicNetwork = false
	}
	return c
}

// IsPublicByDefault reports whether the peer joins the public network although no setting says so.
func (c Config) IsPublicByDefault() bool { return c.PublicNetwork && !c.IsSet("public_network") }

// WasPrivate reports whether the peer in the data directory has run outside the public network.
func (c Config) WasPrivate() bool {
	if c.dataHas(PrivateMarker) {
		return true
	}
	// Earlier releases leave no marker, but all write the node's configuration at each start. No
	// public node has these two values by default.
	var node kuboconfig.Config
	raw, err := os.ReadFile(filepath.Join(c.DataDir, "ipfs", kuboconfig.DefaultConfigFile))
	return c.DataDir != "" && err == nil && json.Unmarshal(raw, &node) == nil &&
		node.AutoConf.Enabled == kuboconfig.False &&
		node.Routing.LoopbackAddressesOnLanDHT == kuboconfig.True
}

// dataHas reports whether the data directory has a file. No peer starts in an unreadable one.
func (c Config) dataHas(name string) bool {
	_, err := os.Lstat(filepath.Join(c.DataDir, name))
	return c.DataDir != "" && err == nil
}
