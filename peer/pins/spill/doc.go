// Package spill lets a request use the disk of another member when this peer has no room for its
// content. The request stays on this peer, with its credential, signature and audit entry. Only
// blocks travel, so a loan works for every API, and may begin in the middle of an upload. A
// request for a new version also borrows the disk of a member that has the earlier one, and
// has future holders fetch the content before its commit; see [Loan.Replicate].
//
// Nouns:
//
//   - The borrower is the peer that serves the request. A lender is a member that stores blocks
//     for it.
//   - A loan is all the space that one request borrows. It belongs to a pins.Write.
//   - The upload is the blocks that the request has stored since its last commit. They are all on
//     one member, and move together when that member is full.
//   - A commit writes the request's pins to the cluster's log. Its outcome is success or failure.
//   - To hold content is to fetch, sync and measure all its blocks, and to keep them until the
//     outcome of its commit is known.
//   - A session is the connection to one lender. The borrower sends orders, and gets a reply to
//     each.
//
// Promise: a lender keeps the blocks until the loan ends, and the content that it holds until the
// outcome of its pin is known. A lender never borrows for a borrower.
//
// Not promised: that a request survives the loss of its lender, or that content may be larger than
// the room of one member.
//
// Start reading at [Begin]; serve.go is the lender's side.
package spill
