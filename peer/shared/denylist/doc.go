// Package denylist keeps the cluster's list of denied content. The rules are replicated values that
// every peer follows.
//
// Promise: an acknowledged rule is in force on the gateway and in Bitswap as soon as a peer has
// applied its log entry. After a restart or on a new disk it is in force before either serves
// content. Each change is committed together with its purge, see package cdn.
//
// Not promised: a peer that is cut off from the others does not learn new rules, even after a
// restart.
//
// Start reading at denylist.go, then rule.go.
package denylist
