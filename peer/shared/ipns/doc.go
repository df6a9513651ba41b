// Package ipns makes a cluster one publisher of IPNS names. The replicated state contains the
// records that the cluster has published, and records that clients have stored through its API.
//
// Promise: a published record is on a majority of disks when the call returns. From then on every
// peer resolves the name to it without the public network. Sequence numbers rise by one on
// whichever peer the name is published, and jump at a restore. The leader sends each record
// until a node outside the cluster has stored it, and republishes records before they expire.
//
// Once a client has stored a record, every peer resolves its name to that record or a newer one.
//
// Not promised: other names get no such guarantees. Each peer resolves and caches them as kubo
// does.
//
// Start reading at records.go (the stored values), then system.go (resolving), publish.go (kubo's
// publisher), sign.go (the cluster's own records), deliver.go and republish.go. Commands use
// [Service.Node], and the gateway uses [Service.PublicNode] (public.go, dnslinks.go).
package ipns
