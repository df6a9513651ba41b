package itest

import (
	"bytes"
	"context"
	"crypto/md5"
	"encoding/base64"
	"fmt"
	"mime/multipart"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"github.com/underlay/underlay/api"
)

// actor is an account with a token and an S3 key. Without a key, it uses S3 anonymously.
type actor struct {
	*Peer
	account, tokenID string
	key              api.S3Key
	client           string // the address that a proxy claims for it; may be empty
}

// putBehindProxy makes all requests look as if a proxy had forwarded them for a client.
func (a *actor) putBehindProxy(client string) {
	a.client, a.http.Transport = client, proxyTransport{a.http.Transport, client}
}

// proxyTransport names a client in each request, unless the address is empty.
type proxyTransport struct {
	http.RoundTripper
	client string
}

// RoundTrip implements http.RoundTripper.
func (p proxyTransport) RoundTrip(req *http.Request) (*http.Response, error) {
	if p.client != "" {
		req = req.Clone(req.Context())
		req.Header.Set("X-Forwarded-For", p.client)
	}
	return p.RoundTripper.RoundTrip(req)
}

// withoutToken returns a client that adds no token.
func (a *actor) withoutToken() *http.Client {
	return &http.Client{Transport: proxyTransport{http.DefaultTransport, a.client}}
}

func newActor(t *testing.T, through *Peer, account, scopes string) *actor {
	t.Helper()
	var token api.Grant
	through.postFor(t, "/access/tokens", fmt.Sprintf(
		`{"name": "audited", "for": %q, "scopes": [%s], "files": %t}`, account, scopes,
		scopes == `"add", "pin"` || scopes == `"admin"`), &token)
	own := *through
	own.http = newClient()
	own.http.Transport = bearerTransport{own.http.Transport, token.Token}
	own.http.CheckRedirect = func(*http.Request, []*http.Request) error {
		return http.ErrUseLastResponse
	}
	a := &actor{Peer: &own, account: token.Account, tokenID: token.ID}
	terms := `"kind": "on-ipfs", "scopes": [` + scopes + `]`
	if strings.HasPrefix(scopes, `"publish:`) {
		terms = `"scopes": ["read"]`
	}
	through.postFor(t, "/access/s3keys", fmt.Sprintf(`{"for": %q, %s}`, account, terms), &a.key)
	return a
}

// do sends a request, and returns the credential that it has used. The forms are:
//
//	rpc COMMAND?QUERY
//	rest METHOD PATH [BODY]
//	console PATH FORM
//	upload PATH
//	s3 METHOD PATH [BODY]
//	presigned|form|multipart BUCKET KEY
func (a *actor) do(ctx context.Context, request string) (credential string, err error) {
	words := append(strings.SplitN(request, " ", 4), "", "")
	token, key := "token "+a.tokenID, "s3 "+a.key.ID
	if a.key.ID == "" {
		key = "anybody"
	}
	switch api, first, second, body := words[0], words[1], words[2], words[3]; api {
	case "rpc":
		_, err = a.Do(http.MethodPost, a.API+"/api/v0/"+first)
	case "rest":
		_, err = a.send(first, a.API+second, strings.NewReader(body), "application/json")
	case "console":
		_, err = a.send(http.MethodPost, a.API+first, strings.NewReader(second),
			"application/x-www-form-urlencoded")
	case "upload":
		form, contentType := FileForm([]byte(request))
		_, err = a.send(http.MethodPost, a.API+first, form, contentType)
	case "s3":
		return key, a.sendS3(ctx, first, second, body)
	case "presigned":
		return key, a.putPresigned(ctx, first, second)
	case "form":
		return key, a.postForm(ctx, first, second)
	case "multipart":
		return key, a.putInParts(ctx, first, second)
	default:
		err = fmt.Errorf("unknown API %q", api)
	}
	if isStatus(err, http.StatusSeeOther) {
		return token, nil
	}
	return token, err
}

func (a *actor) sendS3(ctx context.Context, method, path, body string) error {
	req, err := http.NewRequestWithContext(ctx, method, a.S3+path, strings.NewReader(body))
	if err != nil {
		return err
	}
	if acl := req.URL.Query().Get("x-amz-acl"); acl != "" {
		req.Header.Set("X-Amz-Acl", acl)
	}
	sum := md5.Sum([]byte(body))
	req.Header.Set("Content-Md5", base64.StdEncoding.EncodeToString(sum[:]))
	if a.key.ID == "" {
		return sendAsIs(a.withoutToken(), req)
	}
	const unsigned = "UNSIGNED-PAYLOAD"
	req.Header.Set("X-Amz-Content-Sha256", unsigned)
	key := aws.Credentials{AccessKeyID: a.key.ID, SecretAccessKey: a.key.Secret}
	err = v4.NewSigner().SignHTTP(ctx, key, req, unsigned, "s3", a.key.Region, time.Now())
	if err != nil {
		return err
	}
	return sendAsIs(a.withoutToken(), req)
}

// sendAsIs sends a request without adding a token.
func sendAsIs(client *http.Client, req *http.Request) error {
	resp, err := client.Do(req)
	if err != nil {
		return err
	}
	_, err = ReadResponse(resp)
	return err
}

func (a *actor) putPresigned(ctx context.Context, bucket, key string) error {
	signed, err := s3.NewPresignClient(s3Client(a.S3, a.key)).PresignPutObject(ctx,
		&s3.PutObjectInput{Bucket: &bucket, Key: &key})
	if err != nil {
		return err
	}
	req, err := http.NewRequestWithContext(ctx, signed.Method, signed.URL, strings.NewReader(key))
	if err != nil {
		return err
	}
	return sendAsIs(a.withoutToken(), req)
}

func (a *actor) postForm(ctx context.Context, bucket, key string) error {
	signed, err := s3.NewPresignClient(s3Client(a.S3, a.key)).PresignPostObject(ctx,
		&s3.PutObjectInput{Bucket: &bucket, Key: &key})
	if err != nil {
		return err
	}
	var body bytes.Buffer
	form := multipart.NewWriter(&body) // writes to a buffer do not fail
	for name, value := range signed.Values {
		_ = form.WriteField(name, value)
	}
	file, _ := form.CreateFormFile("file", key)
	_, _ = file.Write([]byte(key))
	_ = form.Close()
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, a.S3+"/"+bucket, &body)
	if err != nil {
		return err
	}
	req.Header.Set("Content-Type", form.FormDataContentType())
	return sendAsIs(a.withoutToken(), req)
}

func (a *actor) putInParts(ctx context.Context, bucket, key string) error {
	client := s3.New(s3Client(a.S3, a.key).Options(), func(o *s3.Options) {
		o.HTTPClient = a.withoutToken()
	})
	return putMultipart(ctx, client, bucket, key)
}

// putMultipart uploads an object in one part, with its key as its content.
func putMultipart(ctx context.Context, client *s3.Client, bucket, key string) error {
	upload, err := client.CreateMultipartUpload(ctx,
		&s3.CreateMultipartUploadInput{Bucket: &bucket, Key: &key})
	if err != nil {
		return err
	}
	first := aws.Int32(1)
	part, err := client.UploadPart(ctx, &s3.UploadPartInput{Bucket: &bucket, Key: &key,
		UploadId: upload.UploadId, PartNumber: first, Body: strings.NewReader(key)})
	if err != nil {
		return err
	}
	_, err = client.CompleteMultipartUpload(ctx, &s3.CompleteMultipartUploadInput{Bucket: &bucket,
		Key: &key, UploadId: upload.UploadId, MultipartUpload: &types.CompletedMultipartUpload{
			Parts: []types.CompletedPart{{PartNumber: first, ETag: part.ETag}}}})
	return err
}
