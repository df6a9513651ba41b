package itest

import (
	"context"
	"encoding/xml"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
)

// s3Session sends requests to the S3 API of a peer. After a failure it sends no more, and keeps the
// error for expect.
type s3Session struct {
	peer storedPeer
	err  error
}

// request sends a method and a path, signed with a key unless that is empty. Headers have the form
// "Name: value".
func (s *s3Session) request(key, request string, headers ...string) (answer storedResponse) {
	if s.err == nil {
		answer, s.err = s.peer.callS3(key, request, headers...)
	}
	return answer
}

// read gets a path as the owner of the buckets. A refusal is a failure.
func (s *s3Session) read(path string) storedResponse {
	answer := s.request(s.peer.keys.Key, "GET "+path)
	if s.err == nil && answer.status >= http.StatusMultipleChoices {
		s.err = fmt.Errorf("GET %s: %w", path, &StatusError{answer.status, answer.body})
	}
	return answer
}

// readXML is read for a document.
func (s *s3Session) readXML(path string, document any) storedResponse {
	answer := s.read(path)
	if s.err == nil {
		s.err = xml.Unmarshal([]byte(answer.body), document)
	}
	return answer
}

// expect returns nil if no request has failed, and the lines are the wanted ones.
func (s *s3Session) expect(want []string, got ...string) error {
	if s.err != nil {
		return s.err
	}
	return sameLines(got, want)
}

func (p storedPeer) callS3(key, request string, headers ...string) (storedResponse, error) {
	method, path, _ := strings.Cut(request, " ")
	req, err := http.NewRequest(method, p.S3+path, nil)
	if err != nil {
		return storedResponse{}, err
	}
	for _, header := range headers {
		name, value, _ := strings.Cut(header, ": ")
		req.Header.Set(name, value)
	}
	if id, secret, ok := strings.Cut(key, ":"); ok {
		const unsigned = "UNSIGNED-PAYLOAD"
		req.Header.Set("X-Amz-Content-Sha256", unsigned)
		signer := v4.NewSigner(func(o *v4.SignerOptions) { o.DisableURIPathEscaping = true })
		err := signer.SignHTTP(context.Background(),
			aws.Credentials{AccessKeyID: id, SecretAccessKey: secret}, req, unsigned, "s3",
			"us-east-1", time.Now())
		if err != nil {
			return storedResponse{}, err
		}
	}
	return p.exchange(req)
}

// elements returns the XML elements whose names match a pattern, in the form name=text.
func (r storedResponse) elements(names string) string {
	var found []string
	for _, m := range regexp.MustCompile(`<(`+names+`)>([^<]+)<`).FindAllStringSubmatch(r.body, -1) {
		found = append(found, m[1]+"="+m[2])
	}
	return strings.Join(found, " ")
}

// hasBuckets checks the list of buckets, and what each key and a stranger may do with them.
func (p storedPeer) hasBuckets(want []string) error {
	buckets, rest := partition(want, `"created":`)
	s := &s3Session{peer: p}
	got := []string{
		s.request(p.keys.Own, "GET /").elements("Name"),
		s.request(p.keys.Key, "GET /").elements("Name"),
		s.request(p.keys.Later, "GET /").elements("Name"),
		fmt.Sprintf("reader: %s %s %s", s.request(p.keys.Reader, "GET /versions/doc").body,
			s.request(p.keys.Reader, "PUT /versions/doc").elements("Code"),
			s.request(p.keys.Reader, "GET /plain/a").elements("Code")),
		"operator: " + shortHash(s.request(p.keys.Own, "GET /operator/same-as-a-pin").body),
		s.request("", "GET /plain/headers").summary("public"),
		s.request("", "GET /plain/a").summary("private"),
	}
	return errors.Join(p.answerHolds("/buckets", "", buckets), s.expect(rest, got...))
}

// storedVersion is a version of an object in a listing.
type storedVersion struct {
	Key string
	ID  string `xml:"VersionId"`
}

// escapedKey returns the key as a part of a URL's path.
func (v storedVersion) escapedKey() string { return (&url.URL{Path: v.Key}).EscapedPath() }

// versions lists the versions in a bucket.
func (s *s3Session) versions(bucket string) (storedResponse, []storedVersion) {
	var list struct{ Version []storedVersion }
	answer := s.readXML("/"+bucket+"?versions", &list)
	return answer, list.Version
}

// hasObjects checks the listing of a bucket, and the content, tags and headers of each version.
func (p storedPeer) hasObjects(bucket string) sectionCheck {
	kept := regexp.MustCompile(
		`^(cache-control|content-type|etag|x-amz-(expiration|meta-.*|object-lock-.*))$`)
	// Releases before 0.8 put a delete marker's date after its key. That order has no meaning.
	lateDate := regexp.MustCompile(`(IsLatest=\w+ Key=\S+) (LastModified=\S+) (VersionId=)`)
	return func(stored []string) error {
		var want []string
		for _, line := range stored {
			want = append(want, lateDate.ReplaceAllString(line, "$2 $1 $3"))
		}
		s := &s3Session{peer: p}
		listing, versions := s.versions(bucket)
		got := []string{listing.elements("LastModified|ETag|IsLatest|Key|Size|VersionId")}
		for _, v := range versions {
			path := "/" + bucket + "/" + v.escapedKey() + "?versionId=" + v.ID
			object := s.read(path)
			line := fmt.Sprintf("%.40s %s", v.escapedKey(), shortHash(object.body))
			if tags := s.read(path + "&tagging").elements("Key|Value"); tags != "" {
				line += " " + tags
			}
			for _, name := range slices.Sorted(maps.Keys(object.header)) {
				if lower := strings.ToLower(name); kept.MatchString(lower) {
					line += " " + lower + ": " + object.header.Get(name)
				}
			}
			got = append(got, line)
		}
		return s.expect(want, got...)
	}
}

func (p storedPeer) hasBucketSettings(want []string) error {
	policy, rest := partition(want, `"Statement":`)
	s := &s3Session{peer: p}
	document := s.read("/plain?policy").body
	var got []string
	for _, path := range []string{"/plain?tagging", "/plain?cors", "/plain?lifecycle",
		"/locked?object-lock", "/website?website"} {
		got = append(got, s.read(path).elements(`\w+`))
	}
	return errors.Join(s.expect(rest, got...), holds([]byte(document), "", policy))
}

// hasParts checks the second part of an object, and an upload that was never completed.
func (p storedPeer) hasParts(want []string) error {
	s := &s3Session{peer: p}
	var uploads struct {
		ID string `xml:"Upload>UploadId"`
	}
	s.readXML("/plain?uploads", &uploads)
	return s.expect(want, shortHash(s.read("/plain/parts?partNumber=2").body),
		s.read("/plain/unfinished?uploadId="+uploads.ID).elements("Key|PartNumber|ETag|Size"))
}

// keepsLocks checks that the owner deletes no version with a legal hold or a retention.
func (p storedPeer) keepsLocks(want []string) error {
	s := &s3Session{peer: p}
	_, versions := s.versions("locked")
	var got []string
	for _, v := range versions {
		answer := s.request(p.keys.Key, "DELETE /locked/"+v.escapedKey()+"?versionId="+v.ID)
		got = append(got, fmt.Sprint(answer.status))
	}
	return s.expect(want, got...)
}

// keepsPrivate checks the settings of a private bucket, a range across two of its encrypted blocks,
// and a key that may read an object but not delete it.
func (p storedPeer) keepsPrivate(want []string) error {
	const encryption = "x-amz-server-side-encryption"
	s := &s3Session{peer: p}
	got := []string{
		s.read("/secret?encryption").elements("SSEAlgorithm"),
		s.read("/secret?publicAccessBlock").elements("BlockPublicAcls|BlockPublicPolicy"),
		shortHash(s.request(p.keys.Key, "GET /secret/large", "Range: bytes=262000-262400").body),
		encryption + ": " + strings.ToLower(s.read("/secret/note").header.Get(encryption)),
		fmt.Sprintf("keeper: %s %s", s.request(p.keys.Keeper, "GET /secret/note").body,
			s.request(p.keys.Keeper, "DELETE /secret/note").elements("Code")),
	}
	return s.expect(want, got...)
}
