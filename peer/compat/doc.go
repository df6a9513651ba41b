// Package compat has the code that only members and data of earlier releases need.
//
// Peers of two successive releases form one cluster, so code for old members is obsolete one
// release after the commit that replaced it. Code for stored data is obsolete once no release opens
// that data.
//
//	part         needed for                                 of releases      can go
//	calls.go     RPC calls in the form of IPFS Cluster      up to 9726211    after the next release
//	blockfiles   blocks of format 1, see docs/concepts.md   before 68e77c9   with that format
//
// Some readers of old data need the private state of their package, and stay there:
//
//	upgradeSpec in peer/ipfs             repositories of format 1             before 68e77c9
//	peer/pins/sharded.go                 content that was added in shards     before 68e77c9
//	Files.kuboRoot in peer/shared/files  the root of the node's own files     before db60209
//	feature/pinservice/earlier.go        pin requests without claims          before 3cfca05
//	cmd/underlay/gatewaydefault.go       gateways that are public by default  before 46713bc
package compat
