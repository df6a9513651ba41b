package meter

import "github.com/underlay/underlay/internal/loops"

// loops sends the signs of life of the background work.
func (to sink) loops(states map[loops.Name]loops.State) {
	for name, s := range states {
		loop := string(name)
		to.counter("underlay_loop_failures_total", float64(s.Failures),
			"Failed rounds of a background loop or leader task.", "loop", loop)
		to.flag("underlay_loop_stuck", s.Hangs || s.Fails,
			"1 if a round of the loop has made no progress for too long, or if its rounds have failed "+
				"for ten minutes, else 0.", "loop", loop)
		if s.Running {
			to.gauge("underlay_loop_last_success_timestamp_seconds", float64(max(s.LastSuccess.Unix(), 0)),
				"End of the last successful round of a running loop, in seconds since 1970; 0 without "+
					"one. It is old while the loop has nothing to do.", "loop", loop)
		}
	}
}
