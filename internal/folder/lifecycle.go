package folder

import (
	"bytes"
	"cmp"
	"context"
	"encoding/xml"
	"errors"
	"io"
	"net/http"
	"strings"

	"github.com/aws/aws-sdk-go-v2/service/s3"
)

// This file finds out whether a bucket will delete current objects.

// Expiry says what the lifecycle rules of a bucket do to the current objects below a prefix.
type Expiry int

const (
	// ExpiryUnclear leaves the question to the objects' headers: the bucket has no rules, or has
	// some that this program does not fully understand.
	ExpiryUnclear Expiry = iota
	// ExpiryHidden is ExpiryUnclear for a provider that does not show its rules, or not to this key.
	ExpiryHidden
	// ExpiryNever means that all rules have S3's form, are understood, and spare the objects.
	ExpiryNever
	// ExpiryDue means that an enabled rule deletes some of the objects.
	ExpiryDue
)

// Deletes reports whether an object will be deleted, given whether its header has announced that.
// Ceph before 19.2.7 omits the header in a bucket with versions, and sends it for a rule about old
// versions instead (its pull request 69642).
func (e Expiry) Deletes(announced bool) bool {
	return e == ExpiryDue || announced && e != ExpiryNever
}

// announcesExpiry reports whether an object's headers name a time for its deletion.
func announcesExpiry(object *s3.GetObjectOutput) bool {
	h := rawResponse(object.ResultMetadata).Header
	return h.Get("X-Amz-Expiration") != "" || h.Get("X-Goog-Expiration") != ""
}

// Expiry reads the bucket's lifecycle rules, and judges them for the objects below dir, which ends
// with a slash, whose names have an extension. It fails unless it gets an answer or a refusal.
func (b *Bucket) Expiry(ctx context.Context, dir, extension string) (Expiry, error) {
	var got rawAnswer
	err := b.do(ctx, func(client *s3.Client) error {
		_, err := client.GetBucketLifecycleConfiguration(ctx,
			&s3.GetBucketLifecycleConfigurationInput{Bucket: b.name},
			func(o *s3.Options) { got.client, o.HTTPClient = o.HTTPClient, &got })
		return err
	})
	var root element
	if xml.Unmarshal(got.body, &root) != nil {
		root = element{}
	}
	switch status, name := got.status, root.name(); {
	case status == http.StatusOK && name == "LifecycleConfiguration":
		return judgeRules(root, b.Key(dir), extension), nil
	case strings.HasPrefix(codeOf(err), "NoSuchLifecycle"):
		return ExpiryUnclear, nil
	case len(got.body) == 0 && (status == http.StatusNotFound || status == http.StatusNoContent):
		if _, err = b.listedSize(ctx, dir+"none"); err == nil { // Garage's answer for no rules
			return ExpiryUnclear, nil
		}
	case status == http.StatusOK && name == "ListBucketResult", // the server ignores ?lifecycle
		status == http.StatusUnauthorized, status == http.StatusForbidden,
		status == http.StatusMethodNotAllowed, status == http.StatusNotImplemented,
		codeOf(err) == "NotImplemented",
		status == http.StatusBadRequest && name == "Error" && codeOf(err) != "RequestTimeout",
		status == http.StatusNotFound && name == "Error" && codeOf(err) != "NoSuchBucket":
		return ExpiryHidden, nil
	}
	// The text hides fs.ErrNotExist, which callers would take for a missing object.
	return ExpiryUnclear, errors.New(cmp.Or(err, b.oddAnswer("its response has no rules")).Error())
}

// rawAnswer is an HTTP client that keeps the last response. AWS's client skips the elements that it
// does not know, so it would take Google's rules, or a web page, for harmless rules.
type rawAnswer struct {
	client s3.HTTPClient
	status int
	body   []byte
}

func (a *rawAnswer) Do(r *http.Request) (*http.Response, error) {
	const maxBytes = 4 << 20 // a bucket has at most 1,000 rules
	a.status, a.body = 0, nil
	response, err := a.client.Do(r)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(io.LimitReader(response.Body, maxBytes))
	if err != nil {
		return nil, err
	}
	a.status, a.body = response.StatusCode, body
	kept := *response
	kept.Body = io.NopCloser(bytes.NewReader(body))
	return &kept, nil
}
