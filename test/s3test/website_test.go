package s3test

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/underlay/underlay/test/itest"
)

// websiteVersions checks that each version equals the folder of all objects, and keeps the holders.
func websiteVersions(t *testing.T, c *cluster, u user) {
	b := u.makeBucket(t, "versions-of-a-site")
	must(u.put(t, b, "kept/file", []byte("kept")))(t)
	must(u.publish(t, b))(t)
	shown := func() string { return must(c.api.Name(t.Context(), *b))(t).Current().Cid }
	first := c.holdersOf(t, shown())
	for i := range 3 {
		before := shown()
		must(u.put(t, b, fmt.Sprintf("changed/%d/file", i), []byte(before)))(t)
		itest.Eventually(t, 2*time.Minute, func() error {
			if shown() == before {
				return errors.New("the change is not published")
			}
			return nil
		})
		same(t, "the holders", c.holdersOf(t, shown()), first)
	}
	same(t, "the root", shown(), c.underlay(t, "s3", "snapshot", *b))
	for _, p := range c.Peers {
		contains(t, string(must(p.Do("GET", p.API+"/buckets/"+*b))(t)), `"objects":4`)
	}
}
