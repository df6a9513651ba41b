package storetest

import (
	"crypto/hmac"
	"crypto/sha256"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// This file follows "Authenticating Requests (AWS Signature Version 4)" in the S3 API Reference. It
// shares no code with the SDK that signs.

var authorization = regexp.MustCompile(`^AWS4-HMAC-SHA256 Credential=([^/]+)/` +
	`(\d{8}/([^/]+)/s3/aws4_request), ?SignedHeaders=([^,]+), ?Signature=(\w+)$`)

// authenticate returns the refusal of a request's key or signature, or nil.
func (s *Store) authenticate(r request) reply {
	fields := authorization.FindStringSubmatch(r.Header.Get("Authorization"))
	if fields == nil {
		return refuse(http.StatusForbidden, "AccessDenied", "the request is not signed")
	}
	scope, region, signed := fields[2], fields[3], strings.Split(fields[4], ";")
	for name := range r.Header {
		if name = strings.ToLower(name); strings.HasPrefix(name, "x-amz-") &&
			!slices.Contains(signed, name) {
			return refuse(http.StatusForbidden, "AccessDenied", name+" is not signed")
		}
	}
	key, known := s.keys[fields[1]]
	switch payload := r.Header.Get("X-Amz-Content-Sha256"); {
	case !known:
		return s.provider.UnknownKey.Write
	case key.session != r.Header.Get("X-Amz-Security-Token"):
		return refuse(http.StatusBadRequest, "InvalidToken", "the token is invalid")
	case key.expired:
		return refuse(http.StatusBadRequest, "ExpiredToken", "the token has expired")
	case s.provider.Region != "" && region != s.provider.Region:
		return func(w http.ResponseWriter) {
			w.Header().Set("X-Amz-Bucket-Region", s.provider.Region)
			refuse(http.StatusBadRequest, "AuthorizationHeaderMalformed", "the region is wrong")(w)
		}
	case fields[5] != signature(r.Request, key.secret, scope, signed):
		return refuse(http.StatusForbidden, "SignatureDoesNotMatch", "the signature is wrong")
	case payload != "UNSIGNED-PAYLOAD" && payload != fmt.Sprintf("%x", sha256.Sum256(r.body)):
		return refuse(http.StatusBadRequest, "XAmzContentSHA256Mismatch", "the body has changed")
	}
	return nil
}

func signature(r *http.Request, secret, scope string, signed []string) string {
	lines := []string{r.Method, r.URL.EscapedPath(),
		strings.ReplaceAll(r.URL.Query().Encode(), "+", "%20")}
	for _, name := range signed {
		value := strings.Join(r.Header.Values(name), ",")
		switch name {
		case "host":
			value = r.Host
		case "content-length":
			value = strconv.FormatInt(r.ContentLength, 10)
		}
		lines = append(lines, name+":"+strings.Join(strings.Fields(value), " "))
	}
	lines = append(lines, "", strings.Join(signed, ";"), r.Header.Get("X-Amz-Content-Sha256"))
	text := fmt.Sprintf("AWS4-HMAC-SHA256\n%s\n%s\n%x", r.Header.Get("X-Amz-Date"), scope,
		sha256.Sum256([]byte(strings.Join(lines, "\n"))))
	sum := []byte("AWS4" + secret)
	for _, step := range append(strings.Split(scope, "/"), text) {
		mac := hmac.New(sha256.New, sum)
		mac.Write([]byte(step))
		sum = mac.Sum(nil)
	}
	return fmt.Sprintf("%x", sum)
}
