// Package members tracks the other peers: the cluster's members, their addresses and their free
// space.
//
// Promise: peers that know one address of each other, and the secret, connect and stay connected.
// They found exactly one cluster, and a peer that lacks one joins it. Only an operator or an
// incompatible release keeps a peer out.
//
// Not promised: the choice of holders. Members report free space; package placement chooses.
//
// Start reading at mesh.go, which finds and greets the peers. founding.go agrees on the first
// members, join.go lets others in, and book.go is the replicated address book. service.go has the
// messages, which members of the previous release must keep understanding. release.go rejects
// other releases, and upgrade.go finishes an upgrade.
package members
