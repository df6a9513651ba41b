package logging

import (
	"fmt"
	"maps"
	"slices"

	golog "github.com/ipfs/go-log/v2"
)

// Loggers of this program. Those of the libraries have other names; "ipfs log ls" lists all.
const (
	Main      = "underlay"           // the process and its parts
	Peer      = "underlay/peer"      // the member of the cluster
	Consensus = "underlay/consensus" // the replicated pinset
	Raft      = "underlay/raft"      // the underlying raft library
	Blocks    = "underlay/blocks"    // the content on the disk
	Gateway   = "underlay/gateway"
	API       = "underlay/api"      // the private APIs
	Access    = "underlay/access"   // credentials and permissions
	HTTP      = "underlay/http"     // connections of all listeners
	Requests  = "underlay/requests" // at level debug, a line for each request
	// Lines that libraries write to the standard library's log and log/slog.
	Standard = "std"
)

func ownLoggers() []string {
	return []string{Main, Peer, Consensus, Raft, Blocks, Gateway, API, Access, HTTP,
		Requests, Standard}
}

// mutedLoggers lists libraries that log the errors that they also return. These errors would appear
// twice.
func mutedLoggers() []string { return []string{"cluster", "config", "p2p-config", "core"} }

// SetLevels sets the level of this program's loggers, and sets the libraries' loggers to error.
// byName has exceptions for single loggers of either kind. It undoes earlier changes, including
// those of kubo's command "log level". If a level is invalid, nothing changes.
func SetLevels(level string, byName map[string]string) error {
	for _, l := range append(slices.Collect(maps.Values(byName)), level) {
		if _, err := golog.Parse(l); err != nil {
			return fmt.Errorf("log level %q: %w", l, err)
		}
	}
	levels := make(map[string]string)
	for _, name := range mutedLoggers() {
		levels[name] = "fatal"
	}
	for _, name := range ownLoggers() {
		levels[name] = level
	}
	maps.Copy(levels, byName)
	golog.SetAllLoggers(golog.LevelError)
	for name, l := range levels {
		if err := golog.SetLogLevel(name, l); err != nil {
			return fmt.Errorf("log level of %s: %w", name, err)
		}
	}
	return nil
}
