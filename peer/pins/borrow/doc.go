// Package borrow lets a request use the disk of another member when this peer has no room for its
// content. The request stays on this peer, with its credential, signature and audit entry. Only
// blocks travel, so a loan works for every API, and may begin in the middle of an upload. A
// request for a new version also borrows the disk of a member that has the earlier one.
//
// Promise: a lender keeps the blocks until the loan ends, and the content that it holds until the
// outcome of its pin is known. A lender never borrows for a borrower.
//
// Not promised: that a request survives the loss of its lender, or that content may be larger than
// the room of one member.
//
// Start reading at [Begin]; serve.go is the lender's side.
package borrow
