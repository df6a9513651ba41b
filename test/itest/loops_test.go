package itest

import (
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"testing"
	"time"
)

// The loops of all layers report to the metrics of their peer, and the leader's work runs only on
// the leader.
func testLoopsShowSignsOfLife(t *testing.T, c *Cluster) {
	everywhere := []string{"check the space for the log", "greet the members", "check the volumes",
		"compare the local pins with the pinset", "schedule backups", "check the copies after a loss"}
	onLeader := []string{"choose the voters", "deliver names", "change the holders of pins"}
	Eventually(t, time.Minute, func() error {
		var errs []error
		leader := c.Leader()
		for _, p := range c.Peers {
			text, err := p.Do(http.MethodGet, p.API+"/metrics")
			errs = append(errs, err)
			for i, name := range append(everywhere, onLeader...) {
				success := regexp.MustCompile(`last_success_timestamp_seconds{loop="` + name + `"} [1-9]`)
				if want := i < len(everywhere) || p == leader; success.Match(text) != want {
					errs = append(errs, fmt.Errorf("%s on %s: want a success: %t", name, p.Name, want))
				}
			}
			if stuck := regexp.MustCompile(`underlay_loop_stuck{.*} 1`).Find(text); stuck != nil {
				errs = append(errs, fmt.Errorf("%s has %s", p.Name, stuck))
			}
		}
		return errors.Join(errs...)
	})
}
