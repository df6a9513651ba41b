package stock

import (
	"crypto/rand"
	"net/http"
	"slices"
	"strings"

	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"github.com/underlay/underlay/test/testkit"
)

const s3Address = "127.0.0.1:9098"

// putObject stores an object in a new bucket, and returns the CID of its pin.
func putObject(p *machine, private bool) (root string) {
	p.t.Helper()
	pins := func() []string {
		all, err := p.request(http.MethodGet, "/allocations", nil)
		testkit.Must(p.t, err)
		return fields(all, "cid")
	}
	before := pins()
	key := []byte(p.must("--json", "s3", "key", "create", "--on-ipfs"))
	objects := s3.New(s3.Options{BaseEndpoint: new("http://" + s3Address), Region: "us-east-1",
		UsePathStyle: true, HTTPClient: p.http,
		Credentials: credentials.NewStaticCredentialsProvider(fields(key, "id")[0],
			fields(key, "secret")[0], "")})
	bucket := new(strings.ToLower(rand.Text()))
	_, err := objects.CreateBucket(p.t.Context(), &s3.CreateBucketInput{Bucket: bucket})
	testkit.Must(p.t, err)
	object := &s3.PutObjectInput{Bucket: bucket, Key: bucket, Body: strings.NewReader(*bucket)}
	if private {
		object.ServerSideEncryption = types.ServerSideEncryptionAes256
	}
	_, err = objects.PutObject(p.t.Context(), object)
	testkit.Must(p.t, err)
	added := slices.DeleteFunc(pins(), func(c string) bool { return slices.Contains(before, c) })
	if len(added) != 1 {
		p.t.Fatalf("got the new pins %v, want one", added)
	}
	return added[0]
}
