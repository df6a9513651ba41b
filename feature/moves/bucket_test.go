package moves

import (
	"bytes"
	"io"
	"net/http"
	"slices"
	"testing"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/feature/s3/buckets"
	"github.com/underlay/underlay/internal/folder"
	"github.com/underlay/underlay/test/testkit"
)

// serveS3 serves the rig's own buckets, and returns the operator's access to them.
func (r *rig) serveS3(t *testing.T) api.S3Access {
	var key api.S3Key
	call(operator(t), t, r.accounts.Feature().Handler, http.MethodPost, "/access/s3keys",
		`{"name":"moves","for":"cluster"}`, &key)
	return api.S3Access{Endpoint: serveHTTP(t, r.s3.Handler().ServeHTTP), Key: key.ID,
		Secret: key.Secret}
}

func moveThroughBucket(t *testing.T, r *rig) {
	ctx, access := operator(t), r.serveS3(t)
	b := r.addBucket(ctx, t, "moving")
	put(ctx, t, b, "an object")

	// The second export skips the files of the first, although they are in the selected bucket.
	export := api.MoveRequest{To: "s3://moving/out", Name: "s3://moving/", S3: access}
	r.expect(t, export, counts{pins: 1})
	r.expect(t, export, counts{pins: 1, known: 1})
	r.expect(t, api.MoveRequest{From: "s3://moving/out/", S3: access}, counts{pins: 1, known: 1})

	_, err := b.Put(ctx, buckets.Object{Key: "in/single.car"},
		buckets.FromReader(bytes.NewReader(testkit.TextCAR("in a bucket"))), nil)
	testkit.Must(t, err)
	r.expect(t, api.MoveRequest{From: "s3://moving/in/single.car", S3: access}, counts{pins: 1})
	if r.pinned(t, testkit.BlockCID("in a bucket")).Name != "single" {
		t.Error("the pin is not named after its object")
	}

	// The objects of this cluster name their CIDs, as those of Filebase do.
	r.expect(t, api.MoveRequest{From: "s3://moving/in", Kind: api.MoveFilebase, S3: access},
		counts{pins: 1})
	object, err := b.Get(ctx, "in/single.car", "")
	testkit.Must(t, err)
	claims, err := r.peer.Pinset().Claims(ctx, clusterapi.NewCid(cid.MustParse(object.Cid)))
	testkit.Must(t, err)
	if !slices.ContainsFunc(claims, func(c pinset.Claim) bool { return c.Pin.Name == object.Key }) {
		t.Errorf("the object has the claims %+v, want one named after its key", claims)
	}

	// A large file goes in parts, each with a checksum.
	large, err := folder.Open(ctx, "s3://moving/large", folder.Options{S3: access})
	testkit.Must(t, err)
	testkit.Must(t, large.Create(ctx, "file", func(w io.Writer) error {
		_, err := w.Write(make([]byte, 8<<20+1))
		return err
	}))

	access.Secret = "wrong"
	contains(t, r.finish(t, api.MoveRequest{To: "s3://moving", S3: access}).Error, "list s3://moving")
}
