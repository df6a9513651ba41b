package s3_test

import (
	"bytes"
	"net/http"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/credentials"
	sdk "github.com/aws/aws-sdk-go-v2/service/s3"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/test/contract"
)

// Each resource is a bucket with one object.
func TestContract(t *testing.T) {
	contract.Run(t, contract.Subject{Kind: "buckets", Create: createFilledBucket,
		List: listFilledBuckets, Delete: deleteFilledBucket,
		RestorePart: func(name, _ string) api.RestorePart { return api.RestorePart{Bucket: name} }})
}

func clientOf(c *contract.Caller) *sdk.Client {
	return sdk.New(sdk.Options{BaseEndpoint: &c.S3, Region: c.S3Key.Region, UsePathStyle: true,
		Retryer: aws.NopRetryer{}, HTTPClient: http.DefaultClient,
		Credentials: credentials.NewStaticCredentialsProvider(c.S3Key.ID, c.S3Key.Secret, "")})
}

func createFilledBucket(c *contract.Caller, name string, content []byte) (string, error) {
	api, key := clientOf(c), new("object")
	if _, err := api.CreateBucket(c.Context, &sdk.CreateBucketInput{Bucket: &name}); err != nil {
		return "", err
	}
	_, err := api.PutObject(c.Context,
		&sdk.PutObjectInput{Bucket: &name, Key: key, Body: bytes.NewReader(content)})
	if err != nil {
		return "", err
	}
	head, err := api.HeadObject(c.Context, &sdk.HeadObjectInput{Bucket: &name, Key: key})
	if err != nil {
		return "", err
	}
	return head.Metadata["cid"], nil
}

func listFilledBuckets(c *contract.Caller) (names []string, err error) {
	api := clientOf(c)
	all, err := api.ListBuckets(c.Context, &sdk.ListBucketsInput{})
	if err != nil {
		return nil, err
	}
	for _, b := range all.Buckets {
		objects, err := api.ListObjectsV2(c.Context, &sdk.ListObjectsV2Input{Bucket: b.Name})
		if err != nil {
			return nil, err
		}
		if len(objects.Contents) > 0 {
			names = append(names, *b.Name)
		}
	}
	return names, nil
}

func deleteFilledBucket(c *contract.Caller, name, _ string) error {
	api := clientOf(c)
	_, err := api.DeleteObject(c.Context, &sdk.DeleteObjectInput{Bucket: &name, Key: new("object")})
	if err != nil {
		return err
	}
	_, err = api.DeleteBucket(c.Context, &sdk.DeleteBucketInput{Bucket: &name})
	return err
}
