// Package setup has the commands that set up a host: init, join and peers invite.
//
// They write the ordinary settings file, and the secrets beside it. A ticket carries the settings
// and secrets of a member to a new host. It is made from the member's files.
//
// Promise: a command first collects its changes in a plan, and writes nothing if the plan has a
// conflict. It replaces neither a secret nor a setting of the operator, except the hosts of a
// cluster that has not formed. Each file is written atomically, and the settings file last, so a
// killed command can be repeated.
//
// Start reading at init.go, then plan.go. host.go reads the files, and apply.go writes them.
package setup
