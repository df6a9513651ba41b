// Package proxy serves the private listener of a peer: kubo's RPC API under /api/v0/, the handlers
// of features under their paths, and the REST API everywhere else.
//
// The two APIs are in the folders rpc and rest, and access describes who may call them. They share
// fault (errors as HTTP responses), member (requests for another peer) and upload (request bodies).
// Nothing here stores data or runs a leader task: package peer does that.
//
// [Writes] counts the writes of all APIs, and logs the failed ones.
//
// Start reading at [Handler], then in the folder of the API.
package proxy
