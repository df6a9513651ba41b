package config

import (
	"slices"
	"strings"
	"time"

	"github.com/dustin/go-humanize"
	kubo "github.com/ipfs/kubo/config"
)

// checkKubo refuses settings with which kubo would exit the process, through log.Fatal or a panic,
// or would fail when the peer is half started. It checks the whole configuration, because
// combinations matter.
func checkKubo(c *kubo.Config) faults {
	var fs faults
	checkRelay(c, &fs)
	checkRemoved(c, &fs)
	if err := kubo.ValidateImportConfig(&c.Import); err != nil {
		fs.add("ipfs.Import", "%v", err)
	}
	checkProvide(c, &fs)
	checkBitswap(c, &fs)
	checkChoices(c, &fs)
	checkIPNS(c, &fs)
	return fs
}

// checkRelay refuses settings that make core/node/groups.go and core/node/libp2p/relay.go exit.
func checkRelay(c *kubo.Config, fs *faults) {
	transport := c.Swarm.Transports.Network.Relay.WithDefault(true)
	service := c.Swarm.RelayService.Enabled.WithDefault(transport)
	client := c.Swarm.RelayClient.Enabled.WithDefault(transport)
	if service && !transport {
		fs.add("ipfs.Swarm.RelayService.Enabled", "needs ipfs.Swarm.Transports.Network.Relay to be true")
	}
	if client && !transport {
		fs.add("ipfs.Swarm.RelayClient.Enabled", "needs ipfs.Swarm.Transports.Network.Relay to be true")
	}
	if c.Swarm.EnableHolePunching == kubo.True && !client {
		fs.add("ipfs.Swarm.EnableHolePunching", "needs ipfs.Swarm.RelayClient.Enabled to be true")
	}
	if c.Swarm.Transports.Multiplexers.Yamux == kubo.Disabled {
		fs.add("ipfs.Swarm.Transports.Multiplexers.Yamux", "cannot be turned off, it is the only "+
			"multiplexer")
	}
}

// checkRemoved refuses settings that kubo parses only to reject them, and those that its daemon
// rejects but its library ignores.
func checkRemoved(c *kubo.Config, fs *faults) {
	if c.Experimental.ShardingEnabled {
		fs.refuseValue("ipfs.Experimental.ShardingEnabled")
	}
	if c.Experimental.StrategicProviding {
		fs.refuseValue("ipfs.Experimental.StrategicProviding")
	}
	const oldName = "ipfs.Internal.UnixFSShardingSizeThreshold"
	old := c.Internal.UnixFSShardingSizeThreshold
	if old.IsDefault() {
		return
	}
	if !c.Import.UnixFSHAMTDirectorySizeThreshold.IsDefault() {
		fs.add(oldName, "was renamed and the new name is set too: keep only "+
			"ipfs.Import.UnixFSHAMTDirectorySizeThreshold")
		return
	}
	// Kubo copies the text without parsing it, and panics on first use.
	checkBytes(oldName, old.WithDefault(""), fs)
}

// refuseValue adds the fault for a value of an unusable field.
func (fs *faults) refuseValue(path string) { fs.add(path, "%s", noteOn(path, unusable)) }

// checkBytes refuses a size that kubo cannot parse at all. It is laxer than parseKuboSize, because
// its faults also stop settings that a cluster has stored.
func checkBytes(path, text string, fs *faults) {
	if _, err := humanize.ParseBytes(text); err != nil {
		fs.add(path, "must be %s", wantSize)
	}
}

func checkProvide(c *kubo.Config, fs *faults) {
	if err := kubo.ValidateProvideConfig(&c.Provide); err != nil {
		fs.add("ipfs.Provide", "%v", err)
	}
	if c.Provide.Strategy.WithDefault("") == "flat" {
		fs.add("ipfs.Provide.Strategy", "flat is no longer supported: use all")
	}
	if c.Routing.Type.WithDefault(kubo.DefaultRoutingType) == "delegated" &&
		c.Provide.Enabled.WithDefault(kubo.DefaultProvideEnabled) {
		fs.add("ipfs.Routing.Type", "delegated cannot announce content: set ipfs.Provide.Enabled to "+
			"false too")
	}
}

// checkBitswap refuses values that make the boxo and DHT constructors panic.
func checkBitswap(c *kubo.Config, fs *faults) {
	if c.Experimental.OptimisticProvideJobsPoolSize < 0 {
		fs.add("ipfs.Experimental.OptimisticProvideJobsPoolSize", "must not be negative")
	}
	if !c.Bitswap.Libp2pEnabled.WithDefault(kubo.DefaultBitswapLibp2pEnabled) &&
		!c.HTTPRetrieval.Enabled.WithDefault(kubo.DefaultHTTPRetrievalEnabled) {
		fs.add("ipfs.Bitswap.Libp2pEnabled", "cannot be off together with ipfs.HTTPRetrieval.Enabled")
	}
	checkBytes("ipfs.HTTPRetrieval.MaxBlockSize",
		c.HTTPRetrieval.MaxBlockSize.WithDefault(kubo.DefaultHTTPRetrievalMaxBlockSize), fs)
	internal := c.Internal.Bitswap
	if internal == nil {
		return
	}
	const prefix = "ipfs.Internal.Bitswap."
	for _, n := range []struct {
		name  string
		value kubo.OptionalInteger
		least int64
	}{
		{"TaskWorkerCount", internal.TaskWorkerCount, 1},
		{"EngineBlockstoreWorkerCount", internal.EngineBlockstoreWorkerCount, 1},
		{"EngineTaskWorkerCount", internal.EngineTaskWorkerCount, 1},
		{"MaxOutstandingBytesPerPeer", internal.MaxOutstandingBytesPerPeer, 0},
	} {
		if n.value.WithDefault(n.least) < n.least {
			fs.add(prefix+n.name, "must be at least %d", n.least)
		}
	}
}

// checkChoices checks settings that take one of a few words.
func checkChoices(c *kubo.Config, fs *faults) {
	oneOf("basic", "none", "")(fs, "ipfs.Swarm.ConnMgr.Type",
		c.Swarm.ConnMgr.Type.WithDefault("basic"))
	oneOf("gossipsub", "floodsub", "")(fs, "ipfs.Pubsub.Router", c.Pubsub.Router)
	oneOf(kubo.LastSeenMessagesStrategy, kubo.FirstSeenMessagesStrategy)(fs,
		"ipfs.Pubsub.SeenMessagesStrategy",
		c.Pubsub.SeenMessagesStrategy.WithDefault(kubo.DefaultSeenMessagesStrategy))
	oneOf("auto", "autoclient", "dht", "dhtclient", "dhtserver", "none", "delegated", "custom")(fs,
		"ipfs.Routing.Type", c.Routing.Type.WithDefault(kubo.DefaultRoutingType))
	oneOf("public", "private")(fs, "ipfs.Internal.Libp2pForceReachability",
		c.Internal.Libp2pForceReachability.WithDefault("public"))
	switch c.AutoNAT.ServiceMode {
	case kubo.AutoNATServiceUnset, kubo.AutoNATServiceEnabled, kubo.AutoNATServiceDisabled,
		kubo.AutoNATServiceEnabledV1Only:
	default:
		fs.add("ipfs.AutoNAT.ServiceMode", `must be "enabled", "disabled" or "legacy-v1"`)
	}
}

func checkIPNS(c *kubo.Config, fs *faults) {
	if c.Ipns.ResolveCacheSize < 0 {
		fs.add("ipfs.Ipns.ResolveCacheSize", "must not be negative")
	}
	if text := c.Ipns.RepublishPeriod; text != "" {
		d, err := time.ParseDuration(text)
		if err != nil || d < time.Minute || d > 24*time.Hour {
			fs.add("ipfs.Ipns.RepublishPeriod", "must be a duration between 1m and 24h")
		}
	}
	if text := c.Ipns.RecordLifetime; text != "" {
		if d, err := time.ParseDuration(text); err != nil || d <= 0 {
			fs.add("ipfs.Ipns.RecordLifetime", "must be a duration above 0, for example 48h")
		}
	}
}

// checkIPFS merges the kubo settings into a new kubo configuration, which reveals their faults.
func checkIPFS(fs *faults, path string, settings KuboSettings) {
	base, err := kubo.InitWithIdentity(kubo.Identity{})
	if err != nil {
		fs.add(path, "make a kubo configuration: %v", err)
		return
	}
	merged, found := mergeIPFS(base, settings)
	*fs = append(*fs, found...)
	for _, fault := range checkValues(merged) {
		if !slices.ContainsFunc(found, func(f *Fault) bool {
			return strings.HasPrefix(f.Setting, fault.Setting)
		}) {
			*fs = append(*fs, fault)
		}
	}
}
