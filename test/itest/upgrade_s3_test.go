package itest

import (
	"io"
	"maps"
	"net/http"
	"slices"
	"testing"

	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"github.com/underlay/underlay/api"
)

func expectObjects(t *testing.T, from *s3.Client, bucket *string, want map[string]string) {
	page, err := from.ListObjectsV2(t.Context(), &s3.ListObjectsV2Input{Bucket: bucket})
	if err != nil {
		t.Fatal(err)
	}
	var listed []string
	for _, o := range page.Contents {
		listed = append(listed, *o.Key)
		object, err := from.GetObject(t.Context(), &s3.GetObjectInput{Bucket: bucket, Key: o.Key})
		if err != nil {
			t.Fatal(err)
		}
		got, err := io.ReadAll(object.Body)
		if object.Body.Close(); err != nil || string(got) != want[*o.Key] {
			t.Errorf("the key of %d bytes has %.40q: %v", len(*o.Key), got, err)
		}
	}
	if !slices.Equal(listed, slices.Sorted(maps.Keys(want))) {
		t.Errorf("got the keys %q", listed)
	}
}

func s3Client(url string, key api.S3Key) *s3.Client {
	return s3.New(s3.Options{BaseEndpoint: &url, Region: key.Region, UsePathStyle: true,
		HTTPClient:  http.DefaultClient,
		Credentials: credentials.NewStaticCredentialsProvider(key.ID, key.Secret, "")})
}
