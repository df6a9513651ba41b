package itest

import (
	"testing"
	"time"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/storetest"
)

func placeAt(t *testing.T, s testkit.S3Server) string {
	t.Helper()
	s.CreateBucket(t, storetest.Bucket)
	return bucketPlace(s.Endpoint, s.Key, s.Secret)
}

func placeAtMinIO(t *testing.T) string {
	return placeAt(t, testkit.S3Server(testkit.StartMinIO(t)))
}

// TestColdPlaces makes every kind of request to real servers, and to a directory.
func TestColdPlaces(t *testing.T) {
	t.Parallel()
	needFaultMode(t)
	for name, start := range map[string]func(*testing.T) string{
		"directory": func(t *testing.T) string { return "cold: " + t.TempDir() },
		"MinIO":     placeAtMinIO,
		"Garage":    func(t *testing.T) string { return placeAt(t, testkit.StartGarage(t)) },
		"SeaweedFS": func(t *testing.T) string { return placeAt(t, testkit.StartSeaweedFS(t)) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := startCold(t, ColdPace{Round: 200 * time.Millisecond, PackSize: 1 << 20}, start(t))
			holders := c.Peers[:2]
			c.fill(holders...)
			gone := c.fill(holders...)
			c.Kill(holders[1])
			c.RestartReady(holders[1])
			c.expectWhole()
			c.user.must("verify", "--cold")

			c.discard(gone, holders...)
			c.awaitDelay(holders[0])
			c.awaitCold(holders[0], "the unpinned packs are deleted", func(v api.ColdVitals) bool {
				return v.Bytes < coldSize*5/4
			})

			lost := c.storeOf(holders[1])
			c.Kill(holders[1])
			c.Wipe(holders[1])
			c.rejoin(holders[1])
			c.expectWhole()
			c.user.says("cold ls", lost)
			c.removeOnceIdle(lost)
			c.expectWhole()
		})
	}
}
