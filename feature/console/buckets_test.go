package console

import (
	"strings"
	"testing"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/test/testkit"
)

// A badge warns of a bucket that is more public than its owner may think.
func TestBucketBadges(t *testing.T) {
	page := loadPages(assets{})["buckets"]()
	for want, b := range map[string]api.Bucket{
		`warn">on IPFS, not chosen`:               {Kind: api.OnIPFS, Unchosen: true},
		`warn">private, old content still served`: {Kind: api.Private, Uncollected: true},
		`good">private`:                           {Kind: api.Private},
	} {
		var got strings.Builder
		testkit.Must(t, page.ExecuteTemplate(&got, "bucket-kind", &b))
		if !strings.Contains(got.String(), want) {
			t.Errorf("got %s, want %s", &got, want)
		}
	}
}
