// Package config has every setting of a peer in one struct, [Config].
//
// A value comes from the built-in default, the file underlay.yaml, the environment (UNDERLAY_...)
// or the command line. A later one wins. The names correspond: the setting cluster.ack_timeout is
// the key ack_timeout under cluster in the file, UNDERLAY_CLUSTER_ACK_TIMEOUT in the environment
// and --cluster-ack-timeout on the command line. [Settings] lists them all.
//
// Unknown and repeated keys are refused. [Load] reports all faults at once, one per line, with the
// name of the setting and the source of its value. Secrets print redacted, and no error message
// contains one.
//
// The ipfs section holds kubo's own settings under kubo's names. [MergeIPFS] merges them into a
// kubo configuration. ipfs_fields.go says for each of them whether a peer applies it, and
// [Config.IPFSWarnings] lists the values that have no effect.
//
// The package reads the settings file, the files with secrets and the host's name, but not the data
// directory. Start reading at table.go and [Load].
package config
