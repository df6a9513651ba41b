// Package settings shares the configuration of the embedded nodes. A change through `config`,
// `bootstrap` or `pin remote service` on any peer changes the node of every peer.
//
// Promise: an acknowledged change is in every later read through any peer. It survives restarts,
// and reaches peers that were away. A refused change changes nothing on any peer. Concurrent
// changes are applied one after the other.
//
// Not promised: a node may need a restart to use a new setting. As with kubo, most take effect when
// the node starts.
//
// Only the differences are replicated, one value for each leaf of kubo's configuration file (see
// [Diff]), so each peer keeps its own values elsewhere. A node's configuration has four layers,
// each overriding the one before: the defaults, the replicated settings, the settings of each peer
// (see [Layers]) and the operator's own configuration.
//
// All replicated settings are sealed with the cluster secret, because some are secrets.
//
// Start reading at tree.go, then overlay.go (the replicated part), layers.go and settings.go.
package settings
