package s3test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"github.com/underlay/underlay/test/itest"
)

// The error document may arrive after the configuration, as it does with "aws s3 sync".
func TestErrorDocumentAndVersionsOverABucket(t *testing.T) {
	t.Parallel()
	c := start(t, "", "--peers", "1")
	u := c.newUser(t)
	b := u.makeBucket(t, "web")
	must(u.PutBucketWebsite(t.Context(), &s3.PutBucketWebsiteInput{Bucket: b,
		WebsiteConfiguration: &types.WebsiteConfiguration{
			IndexDocument: &types.IndexDocument{Suffix: new("index.html")},
			ErrorDocument: &types.ErrorDocument{Key: new("error.html")}}}))(t)
	must(u.put(t, b, ".env", []byte("a secret")))(t)
	must(u.put(t, b, "error.html", []byte("our own error page")))(t)
	itest.Eventually(t, 20*time.Second, func() error {
		_, err := c.Peers[0].Fetch("/ipns/web/a/missing/page")
		if got := fmt.Sprint(err); !strings.Contains(got, "404") || !strings.Contains(got, "our own") {
			return fmt.Errorf("a missing page gets %s", got)
		}
		return nil
	})
	refused(c.Peers[0].Fetch("/ipns/web/.env"))(t, "404")
	c.awaitListed(t, "leaves out hidden objects, such as .env")
	contains(t, string(must(c.Peers[0].Do("GET", c.Peers[0].API+"/ui/buckets/web"))(t)),
		"leaves out hidden objects", ".env")
	contains(t, c.underlay(t, "names", "rollback", "web"), "follows the bucket web")
	contains(t, c.underlay(t, "publish", "--yes", "--name=web", t.TempDir()),
		"follows the bucket web")
}
