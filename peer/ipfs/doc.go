// Package ipfs runs the embedded IPFS node: kubo as a library, its repository, its local pins, and
// a connector with the types of IPFS Cluster.
//
// Promise: opening is idempotent. The blocks of a pin are on the disk before the pin is made. Each
// start rebuilds the node's configuration from the defaults and the user's settings, and keeps only
// the node's identity.
//
// Start reading at node.go, then pins.go. parts.go lists the parts of kubo that are replaced.
// Package blocks stores the blocks, and package exchange shares them with the nodes of other
// members.
package ipfs
