package console

import (
	"fmt"
	"strings"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/internal/human"
	"github.com/underlay/underlay/peer/pins/pinstatus"
)

// state is a status label on a page, with its CSS class: good, warn, bad, or empty for neutral.
type state struct{ Class, Text string }

// stateOf returns the state of a pin on one peer.
func stateOf(s clusterapi.TrackerStatus) state {
	switch s {
	case clusterapi.TrackerStatusPinned:
		return state{"good", "held"}
	case clusterapi.TrackerStatusPinQueued:
		return state{"warn", "waiting"}
	case clusterapi.TrackerStatusPinning:
		return state{"warn", "fetching"}
	case clusterapi.TrackerStatusPinError:
		return state{"bad", "failing"}
	case clusterapi.TrackerStatusUnexpectedlyUnpinned:
		return state{"bad", "lost"}
	case clusterapi.TrackerStatusClusterError:
		return state{"bad", "does not answer"}
	case clusterapi.TrackerStatusUnpinQueued, clusterapi.TrackerStatusUnpinning:
		return state{"warn", "removing"}
	case clusterapi.TrackerStatusUnpinError:
		return state{"bad", "removal failed"}
	case clusterapi.TrackerStatusSharded:
		return state{"", "split into several pins"}
	case clusterapi.TrackerStatusRemote:
		return state{"", "not assigned"}
	}
	return state{"", strings.ReplaceAll(s.String(), "_", " ")}
}

// pinState is the status label of a pin across all of its holders.
type pinState struct {
	state
	Detail  string // a text that says how many peers have the content
	settled bool   // no reachable holder still has to fetch the content
}

// pinStateOf converts the summary of a pin's status on all peers to a status label.
func pinStateOf(s pinstatus.Summary) pinState {
	detail := fmt.Sprintf("on %d of %s", s.Held(), human.Plural(s.Wanted(), "peer"))
	if s.Away > 0 {
		detail += fmt.Sprintf(", no answer from %d", s.Away)
	}
	shown := stateOf(clusterapi.TrackerStatusPinQueued)
	switch s.State() {
	case pinstatus.Sharded:
		return pinState{stateOf(clusterapi.TrackerStatusSharded), "", true}
	case pinstatus.Stored:
		if s.BelowMinimum() {
			return pinState{state{"warn", "too few copies"}, "held " + detail, true}
		}
		return pinState{stateOf(clusterapi.TrackerStatusPinned), detail, true}
	case pinstatus.Failed:
		shown = stateOf(clusterapi.TrackerStatusPinError)
	case pinstatus.Fetching:
		shown = stateOf(clusterapi.TrackerStatusPinning)
	case pinstatus.Unreachable:
		shown = state{"bad", "unreachable"}
	}
	return pinState{shown, "held " + detail, false}
}

// replication describes a number of copies in words.
func replication(low, high int) string {
	switch {
	case low < 0:
		return "all peers"
	case low == high:
		return human.Plural(low, "peer")
	}
	return fmt.Sprintf("%d to %s", low, human.Plural(high, "peer"))
}
