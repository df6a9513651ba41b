// Package member lets the private APIs respond for the whole cluster. It forwards requests that
// name a peer, reports the peers that are missing from a response, and caches surveys of all
// members.
//
// Members trust each other. The peer that a client connects to authorizes its requests.
//
// Start reading at [Address]. Package ask has the questions between members.
package member
