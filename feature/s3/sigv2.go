package s3

import (
	"cmp"
	"crypto/hmac"
	"crypto/sha1"
	"crypto/sha256"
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

	"github.com/underlay/underlay/feature/accounts"
	"github.com/underlay/underlay/proxy/fault"
)

// versitygw supports only version 4 signatures. Older clients use version 2, and boto3 presigns
// URLs with it by default. The peer verifies that signature and re-signs the request.

const (
	// signedParameters are covered by a version 2 signature, as is every response-* parameter.
	signedParameters = " acl cors delete lifecycle location partNumber policy tagging uploadId " +
		"uploads versionId versioning versions website "
	// pageParameters are not covered, but select no other operation.
	pageParameters = " continuation-token delimiter encoding-type fetch-owner key-marker list-type " +
		"marker max-keys max-parts max-uploads part-number-marker prefix start-after " +
		"upload-id-marker version-id-marker "
	maxSkew = 15 * time.Minute
)

// upgradeSignature replaces a valid version 2 signature with a version 4 one. versitygw refuses
// any version 2 signature that remains.
func (c *call) upgradeSignature() s3err.S3Error {
	credential, inHeader := strings.CutPrefix(c.r.Header.Get("Authorization"), "AWS ")
	if !inHeader &&
		(!strings.Contains(c.r.URL.RawQuery, "AWSAccessKeyId=") || c.Target(c.r) != "object") {
		return nil
	}
	r, query := c.r.Clone(c.ctx), c.r.URL.Query()
	id, given, _ := strings.Cut(credential, ":")
	date := r.Header.Get("Date")
	if !inHeader {
		id, given, date = query.Get("AWSAccessKeyId"), query.Get("Signature"), query.Get("Expires")
		unpackLink(query, r.Header)
	} else if r.Header.Get("X-Amz-Date") != "" {
		date = ""
	}
	key, err := c.o.Accounts.S3Key(c.ctx, id)
	if err != nil && fault.Status(err) != http.StatusForbidden {
		return byStatus(err)
	}
	signs := func(resource string) bool {
		return hmac.Equal([]byte(given), []byte(signature(key.Secret, r, date, resource)))
	}
	switch resources := c.resources(r, query); {
	case err == nil && slices.ContainsFunc(resources, signs):
	case inHeader && given != "" && resources != nil:
		return s3err.GetAPIError(s3err.ErrSignatureDoesNotMatch)
	default:
		return nil
	}
	if !inHeader && hasPassed(date) {
		return refusal(http.StatusForbidden, "AccessDenied", "The link has expired.")
	}
	if inHeader && !isRecent(cmp.Or(date, r.Header.Get("X-Amz-Date"))) {
		return s3err.GetAPIError(s3err.ErrRequestTimeTooSkewed)
	}
	if !inHeader {
		dropPlaceholder(r.Header)
	}
	r.URL.RawQuery = query.Encode()
	return c.signV4(r, key)
}

// signV4 gives a request a version 4 signature, and stores it in c.r.
func (c *call) signV4(r *http.Request, key accounts.S3Key) s3err.S3Error {
	payload := r.Header.Get(payloadHeader)
	if len(payload) != 2*sha256.Size {
		payload = unsignedPayload
	}
	if r.Header.Get("X-Amz-Trailer") != "" {
		payload = "STREAMING-UNSIGNED-PAYLOAD-TRAILER"
	}
	r.URL.RawPath = escape(r.URL.Path)
	r.Header.Set(payloadHeader, payload)
	// Only these need a signature. versitygw rewrites some other headers, such as Cookie.
	signed := &http.Request{Method: r.Method, URL: r.URL, Host: r.Host, Header: r.Header.Clone()}
	maps.DeleteFunc(signed.Header,
		func(name string, _ []string) bool { return !strings.HasPrefix(name, amzPrefix) })
	credentials := aws.Credentials{AccessKeyID: key.ID, SecretAccessKey: key.Secret}
	err := v4.NewSigner().SignHTTP(c.ctx, credentials, signed, payload, "s3", c.region,
		time.Now(), func(o *v4.SignerOptions) { o.DisableURIPathEscaping = true })
	if err != nil {
		return byStatus(err)
	}
	maps.Copy(r.Header, signed.Header)
	r.RequestURI = r.URL.RequestURI()
	c.r = r
	return nil
}

// unpackLink strips the signature from a presigned URL's query, and moves its headers to header.
func unpackLink(query url.Values, header http.Header) {
	for name, values := range query {
		if strings.HasPrefix(name, "x-amz-") || name == "content-type" || name == "content-md5" {
			header[http.CanonicalHeaderKey(name)] = values
		} else if name != "AWSAccessKeyId" && name != "Expires" && name != "Signature" {
			continue
		}
		delete(query, name)
	}
}

// hasPassed reports whether the end of a link, in seconds since 1970, is unreadable or in the past.
func hasPassed(expires string) bool {
	end, err := strconv.ParseInt(expires, 10, 64)
	return err != nil || end < time.Now().Unix()
}

func isRecent(date string) bool {
	at, err := time.Parse(time.RFC1123Z, strings.Replace(date, "GMT", "+0000", 1))
	return err == nil && time.Since(at).Abs() <= maxSkew
}

// resources returns the forms in which clients sign the target of a request. There are none if an
// unsigned parameter could change the operation.
func (h *Handler) resources(r *http.Request, query url.Values) []string {
	path, signed, separator := r.URL.EscapedPath(), "", "?"
	if bucket, ok := h.hostBucket(r); ok {
		path = "/" + bucket + path
	}
	for _, name := range slices.Sorted(maps.Keys(query)) {
		switch {
		case len(query[name]) > 1 || strings.Contains(name, " "):
			return nil
		case strings.HasPrefix(name, "response-") || strings.Contains(signedParameters, " "+name+" "):
			signed += separator + name
			separator = "&"
			if query.Get(name) != "" {
				signed += "=" + query.Get(name)
			}
		case !strings.Contains(pageParameters, " "+name+" "):
			return nil
		}
	}
	if h.Target(r) == "bucket" {
		return []string{path + signed, path + "/" + signed}
	}
	return []string{path + signed}
}

// signature computes a version 2 signature.
func signature(secret string, r *http.Request, date, resource string) string {
	mac := hmac.New(sha1.New, []byte(secret))
	fmt.Fprintf(mac, "%s\n%s\n%s\n%s\n", r.Method, r.Header.Get("Content-Md5"),
		r.Header.Get("Content-Type"), date)
	for _, name := range slices.SortedFunc(maps.Keys(r.Header), func(a, b string) int {
		return strings.Compare(strings.ToLower(a), strings.ToLower(b))
	}) {
		if strings.HasPrefix(name, "X-Amz-") {
			fmt.Fprintf(mac, "%s:%s\n", strings.ToLower(name), strings.Join(r.Header[name], ","))
		}
	}
	mac.Write([]byte(resource))
	return base64.StdEncoding.EncodeToString(mac.Sum(nil))
}
