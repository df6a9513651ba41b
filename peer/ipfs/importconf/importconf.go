// Package importconf applies four of kubo's settings Import.* to single requests: the threshold,
// the size estimation and the width of sharded folders, and the order of the fields in dag-pb.
//
// Upstream: kubo copies these four into global variables of boxo when a node starts. A change would
// wait for a restart, and would then reach all code in the process. The node therefore starts
// without them ([Remove]), so the variables always have boxo's defaults. Only callers of this
// package follow the settings.
//
// Not promised: boxo forgets the threshold of a sharded folder that it turns into a plain one while
// it replaces an entry. The rest of that one command uses the default threshold for that folder.
//
// Start with [Of].
package importconf

import (
	"math"

	uio "github.com/ipfs/boxo/ipld/unixfs/io"
	"github.com/ipfs/boxo/mfs"
	kuboconfig "github.com/ipfs/kubo/config"
)

// Remove takes the four settings out of a configuration. It changes only the fields of conf itself,
// so a shallow copy protects the original.
func Remove(conf *kuboconfig.Config) {
	conf.Import.UnixFSHAMTDirectorySizeThreshold = kuboconfig.OptionalBytes{}
	conf.Import.UnixFSHAMTDirectorySizeEstimation = kuboconfig.OptionalString{}
	conf.Import.UnixFSHAMTDirectoryMaxFanout = kuboconfig.OptionalInteger{}
	conf.Import.UnixFSPBNodeFieldOrder = kuboconfig.OptionalString{}
	conf.Internal.UnixFSShardingSizeThreshold = nil
}

// Settings are the values of the four settings.
type Settings struct {
	threshold, width int
	estimation       uio.SizeEstimationMode
	dataFirst        bool
}

// Of returns the settings of a configuration.
func Of(conf *kuboconfig.Config) Settings {
	in := &conf.Import
	size := in.UnixFSHAMTDirectorySizeThreshold
	if former := conf.Internal.UnixFSShardingSizeThreshold; size.IsDefault() && !former.IsDefault() {
		size.OptionalString = *former
	}
	threshold := size.WithDefault(kuboconfig.DefaultUnixFSHAMTDirectorySizeThreshold)
	width := in.UnixFSHAMTDirectoryMaxFanout.WithDefault(
		kuboconfig.DefaultUnixFSHAMTDirectoryMaxFanout)
	order := in.UnixFSPBNodeFieldOrder.WithDefault("")
	return Settings{threshold: int(threshold), width: int(width),
		estimation: in.HAMTSizeEstimationMode(),
		dataFirst:  order == kuboconfig.PBNodeFieldOrderDataFirst}
}

// DataFirst reports whether new nodes have their data before their links.
func (s Settings) DataFirst() bool { return s.dataFirst }

// ExceedsThreshold reports whether a folder must be sharded for its size. The settings choose
// between two measures: the bytes of its names and CIDs, and the bytes of its block.
func (s Settings) ExceedsThreshold(nameAndCIDBytes, blockBytes int) bool {
	switch {
	case s.threshold == 0 || s.estimation == uio.SizeEstimationDisabled:
		return false
	case s.estimation == uio.SizeEstimationBlock:
		return blockBytes > s.threshold
	}
	return nameAndCIDBytes > s.threshold
}

// RootOptions returns the options that make an mfs.Root and its folders follow the settings for
// sharding.
func (s Settings) RootOptions() []mfs.Option {
	if s.threshold == 0 { // it turns sharding off, but mfs would take it for the default
		s.threshold, s.estimation = math.MaxInt, uio.SizeEstimationDisabled
	}
	return []mfs.Option{mfs.WithHAMTShardingSize(s.threshold), mfs.WithMaxHAMTFanout(s.width),
		mfs.WithSizeEstimationMode(s.estimation)}
}
