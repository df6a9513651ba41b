package itest

import (
	"fmt"
	"testing"
	"time"
)

// ColdPace shrinks the packs and the hourly rounds of peers with storage.cold.
type ColdPace struct {
	Round    time.Duration
	PackSize int
}

func (pace ColdPace) env() []string {
	return []string{fmt.Sprint("UNDERLAY_TEST_COLD_ROUND=", pace.Round),
		fmt.Sprintf("UNDERLAY_TEST_COLD_PACK_SIZE=%dB", pace.PackSize)}
}

// StartCold is [Start] at a pace, which lasts across restarts. The arguments must set storage.cold.
func StartCold(t testing.TB, pace ColdPace, args ...string) *Cluster {
	t.Helper()
	c := startWithEnv(t, pace.env(), args...)
	for _, p := range c.Peers {
		p.env = pace.env()
	}
	return c
}
