package s3test

import (
	"fmt"
	"net/http"
	"syscall"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/s3"

	"github.com/underlay/underlay/test/itest"
	"github.com/underlay/underlay/test/testkit"
)

// One peer with tenants and little space, which stops at the end.
func TestLimits(t *testing.T) {
	c := start(t, "storage: {max: 40MB}\naccess: {tenants: true}\ndrain_delay: 5s\n", "--peers=1")
	p := c.Peers[0]
	ann, bob := c.newUser(t, "--for", "ann").at(p.S3), c.newUser(t, "--for", "bob").at(p.S3)
	b := ann.makeBucket(t, "anns")
	must(ann.put(t, b, "key", []byte("content")))(t)
	same(t, "the buckets of another tenant", bob.buckets(t), "")
	refused(bob.get(t, b, "key"))(t, "AccessDenied")

	link := must(s3.NewPresignClient(bob.Client).PresignPutObject(t.Context(),
		&s3.PutObjectInput{Bucket: b, Key: new("key")}))(t).URL
	same(t, "the first answer to a refused upload with a key", c.send(t, "PUT", link,
		"Content-Length: 100\r\nExpect: 100-continue\r\n\r\n", false)[:3], "100")

	var err error
	stored := 0
	for ; err == nil && stored < 20; stored++ {
		_, err = ann.put(t, b, fmt.Sprint(stored), testkit.RandomBytes(4<<20))
	}
	refused(nil, err)(t, "StatusCode: 507")
	refused(ann.get(t, b, fmt.Sprint(stored-1)))(t, "NoSuchKey")
	for n := range stored {
		must(ann.remove(t, b, fmt.Sprint(n)))(t)
	}
	itest.Eventually(t, time.Minute, func() error {
		must(p.RPC("repo/gc"))(t)
		_, err := ann.put(t, b, "again", testkit.RandomBytes(4<<20))
		return err
	})

	testkit.Must(t, syscall.Kill(p.PID, syscall.SIGTERM))
	itest.Eventually(t, time.Minute, func() error {
		if status := must(p.Try("GET", p.S3+"/readyz", ""))(t); status != http.StatusServiceUnavailable {
			return fmt.Errorf("status %d while the peer drains", status)
		}
		return nil
	})
	same(t, "a read while the peer drains", must(ann.get(t, b, "key"))(t), []byte("content"))
	c.AwaitEnd(p)
}
