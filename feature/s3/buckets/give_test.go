package buckets

import (
	"context"
	"fmt"
	"strings"
	"testing"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/peer/pins"
	"github.com/underlay/underlay/test/testkit"
)

// Every kind of record leads to its claims, also one that moves behind the scan.
func TestHandOverFindsAllClaimsOfOneBucket(t *testing.T) {
	t.Parallel()
	s, ctx := OpenStore(t), authz.AsOperator(t.Context())
	b, other := s.Make(t, "given", Settings{Versioning: Enabled}), s.Make(t, "other", Settings{})
	put(t, other, Object{Key: "shared"}, "0")
	put(t, other, Object{Key: "own"}, "own")
	for i := range 70 { // more than one commit hands over
		put(t, b, Object{Key: fmt.Sprint("key", i)}, fmt.Sprint(i))
	}
	put(t, b, Object{Key: "key0"}, "1")
	put(t, b, Object{Key: strings.Repeat("long", 200)}, "long")
	put(t, b, Object{Key: "a"}, "returns")
	hiding := put(t, b, Object{Key: "a"}, "hides")
	upload, err := b.Begin(ctx, Object{Key: "upload"}, "")
	testkit.Must(t, err)
	_, err = b.PutPart(ctx, upload, 1, FromReader(strings.NewReader("part")))
	testkit.Must(t, err)
	b.checkCount(t, "with versions and a part")

	roots := func(ctx context.Context, f func(pins.Root) error) error {
		return b.rootsDuringWrites(ctx, func(root pins.Root) error {
			if root.Cid.String() == hiding.Cid {
				testkit.Must(t, b.Delete(ctx, &Deletion{Key: "a", Version: hiding.ID}))
			}
			return f(root)
		})
	}
	testkit.Must(t, s.o.Pins.Accounts.HandOverClaims(ctx, authz.ForBucket+b.ID,
		authz.Owner{Name: "heir"}, roots))
	entries, err := s.o.State.Entries(ctx, clusterapi.CidUndef, 999)
	testkit.Must(t, err)
	got := make(map[string]int)
	for _, entry := range entries {
		for _, claim := range entry.Claims {
			bucket, _, _ := strings.Cut(strings.TrimPrefix(claim.Owner, authz.ForBucket), "~")
			got[bucket+" of "+authz.AccountOf(claim)]++
		}
	}
	if want := "map[given of heir:73 other of :2]"; fmt.Sprint(got) != want {
		t.Errorf("got the claims %v, want %s", got, want)
	}
}
