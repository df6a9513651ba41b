package s3

import (
	"crypto/hmac"
	"crypto/sha1"
	"encoding/base64"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
	"github.com/versity/versitygw/s3err"

	"github.com/underlay/underlay/proxy/fault"
)

// upgrade gives a URL of an object that was presigned with version 2 a signature of version 4, the
// only one that the library knows. boto3 and version 1 of aws make such URLs by default. The
// library refuses all others of version 2.
func (c *call) upgrade() s3err.S3Error {
	if !strings.Contains(c.r.URL.RawQuery, "AWSAccessKeyId=") || c.Target(c.r) != "object" {
		return nil
	}
	r, query, signed := c.r.Clone(c.ctx), c.r.URL.Query(), make(url.Values)
	for name, values := range query {
		switch {
		case strings.HasPrefix(name, "x-amz-") || name == "content-type" || name == "content-md5":
			r.Header[http.CanonicalHeaderKey(name)] = values
		case strings.HasPrefix(name, "response-") || slices.Contains([]string{"acl", "partNumber",
			"tagging", "uploadId", "uploads", "versionId"}, name):
			signed[name] = values[:1]
		case name != "AWSAccessKeyId" && name != "Expires" && name != "Signature":
			return nil // the signature does not cover it
		}
	}
	key, err := c.o.Keys.S3Key(c.ctx, query.Get("AWSAccessKeyId"))
	if err != nil && fault.Status(err) != http.StatusForbidden {
		return byStatus(err)
	}
	want := c.signature(key.Secret, r, query.Get("Expires"), signed)
	if err != nil || !hmac.Equal([]byte(query.Get("Signature")), []byte(want)) {
		return nil
	}
	if end, _ := strconv.ParseInt(query.Get("Expires"), 10, 64); end < time.Now().Unix() {
		return refusal(http.StatusForbidden, "AccessDenied", "The link has expired.")
	}
	const payload = "UNSIGNED-PAYLOAD"
	r.URL.RawQuery, r.URL.RawPath = signed.Encode(), escape(r.URL.Path)
	r.Header.Set("X-Amz-Content-Sha256", payload)
	r.Header.Del("Connection")
	if err := v4.NewSigner().SignHTTP(c.ctx, aws.Credentials{AccessKeyID: key.ID,
		SecretAccessKey: key.Secret}, r, payload, "s3", c.o.Region, time.Now(),
		func(o *v4.SignerOptions) { o.DisableURIPathEscaping = true }); err != nil {
		return byStatus(err)
	}
	c.r, r.RequestURI = r, r.URL.RequestURI()
	return nil
}

// signature returns the signature of version 2 for a presigned URL.
func (h *Handler) signature(secret string, r *http.Request, expires string,
	query url.Values) string {
	mac := hmac.New(sha1.New, []byte(secret))
	fmt.Fprintf(mac, "%s\n%s\n%s\n%s\n", r.Method, r.Header.Get("Content-Md5"),
		r.Header.Get("Content-Type"), expires)
	for _, name := range slices.Sorted(maps.Keys(r.Header)) {
		if strings.HasPrefix(name, "X-Amz-") {
			fmt.Fprintf(mac, "%s:%s\n", strings.ToLower(name), strings.Join(r.Header[name], ","))
		}
	}
	resource, separator := r.URL.EscapedPath(), "?"
	if bucket, ok := h.hostBucket(r); ok {
		resource = "/" + bucket + resource
	}
	for _, name := range slices.Sorted(maps.Keys(query)) {
		if resource, separator = resource+separator+name, "&"; query.Get(name) != "" {
			resource += "=" + query.Get(name)
		}
	}
	mac.Write([]byte(resource))
	return base64.StdEncoding.EncodeToString(mac.Sum(nil))
}
