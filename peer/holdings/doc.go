// Package holdings asks the members for the status of pins: whether a member holds a pin yet, the
// status of all pins on all members, and each change of that status.
//
// Promise: a member that fails, is slow or has left never blocks an answer about the others; its
// part of the answer is an error. Memory does not grow with the number of pins.
//
// Not promised: decisions about holders. Package placement makes them.
//
// Start reading at [Holdings]; survey.go merges the members' answers. awaitwire.go and
// surveywire.go define the messages, which members of earlier versions must keep understanding.
// They have streams of their own, because they are too frequent for package ask.
package holdings
