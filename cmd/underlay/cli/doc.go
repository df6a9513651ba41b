// Package cli implements the commands that use a peer's API, and the global flags, exit codes and
// help of all commands.
//
// Related commands share a file. The usage line of a command decides how many arguments it takes.
// Start reading at commands.go for the list, session.go for the state of a running command,
// output.go for results and tables, and settings.go for the choice of the peer.
package cli
