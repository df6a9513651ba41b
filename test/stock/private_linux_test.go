package stock

import (
	"net/http"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	wire "github.com/underlay/underlay/api"
	"github.com/underlay/underlay/client"
	"github.com/underlay/underlay/test/itest"
)

// putPrivate stores a private object in a cluster without pins, and returns the CID of its pin.
func putPrivate(t *testing.T, p *itest.Peer) (root string) {
	must := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	api, err := client.New(client.Options{URL: p.API})
	must(nil, err)
	defer api.Close()
	key, err := api.CreateS3Key(t.Context(), wire.S3KeyRequest{})
	must(nil, err)
	objects := s3.New(s3.Options{BaseEndpoint: &p.S3, Region: "us-east-1", UsePathStyle: true,
		HTTPClient:  http.DefaultClient,
		Credentials: credentials.NewStaticCredentialsProvider(key.ID, key.Secret, "")})
	bucket := new("payroll")
	must(objects.CreateBucket(t.Context(), &s3.CreateBucketInput{Bucket: bucket}))
	must(objects.PutObject(t.Context(), &s3.PutObjectInput{Bucket: bucket, Key: bucket,
		Body: strings.NewReader("salaries"), ServerSideEncryption: types.ServerSideEncryptionAes256}))
	pins, err := p.Allocations()
	if err != nil || len(pins) != 1 {
		t.Fatalf("got the pins %v, %v, want one", pins, err)
	}
	for root = range pins {
		break
	}
	return root
}
