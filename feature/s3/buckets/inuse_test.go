package buckets

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/internal/httperr"
	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/peertest"
)

// The pin has the name of the first object, which is deleted. A refusal names the remaining uses.
func TestUnpinNamesTheRemainingObjects(t *testing.T) {
	t.Parallel()
	p, ctx := peertest.Start(t, nil), authz.AsOperator(t.Context())
	s := storeOf(t, p)
	testkit.Must(t, p.Pinset().Resources.Register(s))
	for name, row := range map[string]struct {
		with Settings
		keep func(b *Bucket) (says string)
	}{
		"another": {keep: func(b *Bucket) string {
			put(t, b, Object{Key: "bob"}, b.Name)
			put(t, b, Object{Key: "eve"}, b.Name)
			return `"s3://another/bob", "s3://another/eve"`
		}},
		"many": {keep: func(b *Bucket) string {
			for i := range maxNamedUses + 2 {
				put(t, b, Object{Key: fmt.Sprintf("%02d", i)}, b.Name)
			}
			return `"s3://many/19" and 2 more`
		}},
		"version": {Settings{Versioning: Enabled}, func(b *Bucket) string {
			o := put(t, b, Object{Key: "bob"}, b.Name)
			put(t, b, Object{Key: "bob"}, "other content")
			return "version " + o.Version() + ` of "s3://version/bob"`
		}},
		"upload": {keep: func(b *Bucket) string {
			u, err := b.Begin(ctx, Object{Key: "bob"}, "")
			testkit.Must(t, err)
			_, err = b.PutPart(ctx, u, 1, FromReader(strings.NewReader(b.Name)))
			testkit.Must(t, err)
			return u.ID + ` to "s3://upload/bob"`
		}},
	} {
		b := s.Make(t, name, row.with)
		first := put(t, b, Object{Key: "ann"}, name)
		says := row.keep(b)
		testkit.Must(t, b.Delete(ctx, &Deletion{Key: "ann", Version: first.ID}))
		c, err := clusterapi.DecodeCid(first.Cid)
		testkit.Must(t, err)
		_, rest := p.Pinset().Unpin(ctx, c)
		for via, err := range map[string]error{"REST": rest,
			"RPC": p.Pinset().ForNode().Unpin(ctx, c.Cid), "check": p.Pinset().MayUnpin(ctx, c)} {
			if text := fmt.Sprint(err); httperr.Status(err) != http.StatusConflict ||
				strings.Contains(text, "/ann") || strings.Contains(text, says) != (via != "check") {
				t.Errorf("%s, %s: got %v, want 409 with %s", name, via, err, says)
			}
		}
	}
}
