// Package proxy serves the private APIs of a peer: the IPFS RPC API under /api/v0/, the pinning
// service under /psa/, the web console under /ui/ and the REST API everywhere else.
//
// Each API has a folder: rpc, psa, console and rest. Package access authorizes their requests. They
// share these packages: fault (errors as HTTP responses), member (requests to other peers),
// consistency (stale reads), upload (request bodies), origin (protection from other websites) and
// overview (the state of the whole cluster).
//
// Start reading at [Handler], then in the folder of the API.
package proxy
