// Package files is the cluster's mutable file system. All peers share one tree of files and
// directories, which kubo's files commands read and change. Each tenant has its own (system.go).
//
// Promise: the root of the tree is a replicated value with compare-and-swap. A change is a whole
// operation. Its blocks are on the disks of a majority of the voters before the new root is
// committed, and the acknowledgement follows the commit. An acknowledged change survives the loss
// of any minority of the voters. Every peer then fetches the tree from the others, and garbage
// collection keeps it. An edge keeps no tree, and reads from the others (edge.go).
//
// Not promised: content linked by files cp may not be stored on any peer, and neither may a
// restored tree. Every peer fetches such blocks once a member has them (gaps.go), and a lost tree
// can be replaced (chroot.go).
//
// Start reading at files.go, then change.go (an operation), draft.go (its folders) and publish.go
// (its commit). read.go is for readers, heldtree.go tracks the tree that a peer has, and gcroots.go
// shields it from collection. fence.go frees the blocks of failed changes.
package files
