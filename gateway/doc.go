// Package gateway serves IPFS content of one kubo node to the public over HTTP, on the paths /ipfs/
// and /ipns/ and on content subdomains.
//
// It behaves like kubo's own gateway, with the node's Gateway settings. It adds websites under
// published names (package content), human-readable pages, and /healthz and /readyz for load
// balancers. It follows the IPFS gateway specifications and HTTP, as verified by package
// test/gatewayspec. It serves no API, metrics or profiles, so the listener may face the internet.
// Options.Hosts define what each host name serves.
//
// Content need not be pinned here, and the state of the cluster does not matter. Missing blocks
// come through the node's exchange, and immutable content stays available without a quorum.
//
// Start reading at New, and at newSetup for the steps of a request.
package gateway
