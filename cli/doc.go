// Package cli is the toolkit for the commands that use a peer's API. It also has the global flags,
// the exit codes and the help of all commands.
//
// A [Feature] adds the commands of one feature, and its lines in "underlay status". A [Session] is
// one run of a command: it has the client of the chosen peer, and prints in the form that --json
// and --quiet ask for. A result goes to standard output, and a note or a warning to standard error.
// A job is work that the cluster continues without the command; [Follow] waits for one.
//
// A name, unless it is a pin's or an account's, is a published name. A preview is a version of a
// name that has its own label and is not the current one. A link is a gateway URL for the user to
// open.
//
// The usage line of a command decides how many arguments it takes. Start reading at commands.go,
// output.go for results and tables, and settings.go for the choice of the peer.
package cli
