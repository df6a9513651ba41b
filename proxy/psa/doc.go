// Package psa serves the IPFS Pinning Service API, version 1.0.0, for a cluster.
//
// Requests are replicated values, so all peers have the same ones. Each request has a claim on the
// pin of its CID (consensus.Claim), and is committed together with it, so the pin exists as long as
// a request needs it. An administrator can end the claims through another API. The requests then
// have the status failed, until the CID is requested again.
//
// The claim alone cannot be the request. Members of earlier releases find requests only by their
// records, and may end a claim without one.
//
// Start reading at service.go. record.go has the stored form, change.go and claim.go create and end
// requests, list.go lists them, and status.go finds their status.
package psa
