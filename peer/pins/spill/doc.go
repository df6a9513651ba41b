// Package spill lets a request use the disk of another member when this peer has no space for its
// content. The request stays on this peer, with its credential, signature and audit entry. Only
// blocks travel, so a spill works for every API, and may begin in the middle of an upload. A
// request for a new version also uses the disk of a member that has the earlier one, and has future
// holders fetch the content before its commit; see [Spiller.Replicate].
//
// Nouns:
//
//   - The source is the peer that serves the request. A target is a member that stores blocks for
//     it.
//   - A spill is one request's use of other members' disks. It belongs to a pins.Write.
//   - The upload is the blocks that the request has stored since its last commit. They are all on
//     one member, and move together when that member is full.
//   - A commit writes the request's pins to the cluster's log. Its outcome is success or failure.
//   - To hold content is to fetch, sync and measure all its blocks, and to keep them until the
//     outcome of its commit is known.
//   - A session is the connection to one target. The source sends commands, and gets a reply to
//     each.
//
// Promise: a target keeps the blocks until the spill ends, and the content that it holds until the
// outcome of its pin is known. A target never spills the source's blocks any further.
//
// Not promised: that a request survives the loss of its target, or that content may be larger than
// the free space of one member.
//
// Start reading at [Begin]; serve.go is the target's side.
package spill
