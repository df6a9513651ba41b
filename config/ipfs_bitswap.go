package config

import (
	"cmp"

	kubo "github.com/ipfs/kubo/config"
)

// IPFSConflicts returns a *[Fault] for each value in a node's configuration that cannot be set
// together with these settings. The section ipfs and the API refuse such a value.
func (c Config) IPFSConflicts(node *kubo.Config) (errs []error) {
	for _, f := range c.bitswapFaults(node, bypassesLimits) {
		errs = append(errs, f)
	}
	return errs
}

const bypassesLimits = "selects kubo's Bitswap server, which would bypass traffic.rate and " +
	"traffic.monthly; leave it unset, or remove those limits"

func (c Config) checkBitswapServer(fs *faults) {
	if c.Traffic.IsLimited() {
		node, _ := mergeIPFS(&kubo.Config{}, c.IPFS) // checkIPFS reports the faults
		*fs = append(*fs, c.bitswapFaults(node, bypassesLimits)...)
	}
}

// unusedBitswapServer warns of the conflicts that were set through another peer's API.
func (c Config) unusedBitswapServer(node *kubo.Config) faults {
	return c.bitswapFaults(node, "has no effect: it is for kubo's Bitswap server, which would bypass "+
		"this peer's traffic.rate and traffic.monthly")
}

// bitswapFaults returns a fault for each setting that selects kubo's Bitswap server beside a limit
// on traffic.
func (c Config) bitswapFaults(node *kubo.Config, problem string) (fs faults) {
	tuning := cmp.Or(node.Internal.Bitswap, &kubo.InternalBitswap{})
	check := func(name string, value kubo.OptionalInteger) {
		if c.Traffic.IsLimited() && !value.IsDefault() {
			fs.note("ipfs.Internal.Bitswap."+name, problem)
			fs.causedBy(value.WithDefault(0))
		}
	}
	check("MaxOutstandingBytesPerPeer", tuning.MaxOutstandingBytesPerPeer)
	check("TaskWorkerCount", tuning.TaskWorkerCount)
	return fs
}
