package s3test

import (
	"fmt"
	"testing"
	"time"

	"github.com/underlay/underlay/test/itest"
)

// A website whose new version did not fit on the leader gets it when there is space again.
func TestWebsiteCatchesUpAfterAFullDisk(t *testing.T) {
	t.Parallel()
	c := start(t, "", "--peers", "1")
	u, leader := c.newUser(t), c.Peers[0]
	b := u.makeBucket(t, "site")
	must(u.put(t, b, "index.html", []byte("old")))(t)
	must(u.publish(t, b))(t)
	c.underlay(t, "names", "down", *b) // holds back the next version until the disk is full
	must(u.put(t, b, "index.html", make([]byte, 200<<10)))(t)
	c.Reconfigure(leader, "storage", "max", "100kB")
	itest.Eventually(t, time.Minute, func() error {
		if free := must(c.api.Overview(t.Context()))(t).Peers[0].Disk.Free; free > 0 {
			return fmt.Errorf("%d bytes are free", free)
		}
		return nil
	})
	c.underlay(t, "names", "up", *b)
	c.awaitListed(t, "no room")
	// The hourly tidying makes one attempt in the first minute, so the test needs two.
	c.Reconfigure(leader, "storage", "max", "50KiB")
	c.awaitListed(t, "storage.max is 50.0 KiB")
	c.Reconfigure(leader, "storage", "max", itest.StorageMax)
	itest.Eventually(t, time.Minute, func() error {
		if page, err := leader.Fetch("/ipns/site/"); len(page) != 200<<10 {
			return fmt.Errorf("got a page of %d bytes, %v, want the new one", len(page), err)
		}
		return nil
	})
}
