package s3test

import (
	"bufio"
	"crypto/hmac"
	"crypto/sha1"
	"encoding/base64"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/s3"

	"github.com/underlay/underlay/test/testkit"
)

func (u user) buckets(t *testing.T) (names string) {
	for _, b := range must(u.ListBuckets(t.Context(), nil))(t).Buckets {
		names += *b.Name + " "
	}
	return names
}

func (u user) setPolicy(t *testing.T, bucket *string, policy string) (any, error) {
	return u.PutBucketPolicy(t.Context(), &s3.PutBucketPolicyInput{Bucket: bucket, Policy: &policy})
}

// denial returns a policy that denies everything on some resources.
func denial(resources ...string) string {
	return `{"Statement": [{"Effect": "Deny", "Principal": "*", "Action": "s3:*",
		"Resource": ["arn:aws:s3:::` + strings.Join(resources, `", "arn:aws:s3:::`) + `"]}]}`
}

func accounts(t *testing.T, c *cluster, other user) {
	lost := c.newUser(t, "--for", "shop")
	b, second := lost.makeBucket(t, "shop"), lost.makeBucket(t, "shop-two")
	must(lost.put(t, b, "key", []byte("prices")))(t)
	must(lost.put(t, second, "key", []byte("orders")))(t)
	c.underlay(t, "s3", "key", "rm", lost.key.ID)
	refused(lost.get(t, b, "key"))(t, "InvalidAccessKeyId")
	owner := c.newUser(t, "--for", "shop")
	same(t, "the buckets of the new key", owner.buckets(t), "shop shop-two ")

	reader, writer := c.newUser(t, "--bucket", *b, "--read-only"), c.newUser(t, "--bucket", *b)
	must(reader.get(t, b, "key"))(t)
	same(t, "the buckets of a key for one", reader.buckets(t), "shop ")
	for _, u := range []user{other, reader} {
		refused(u.put(t, b, "key", nil))(t, "AccessDenied")
		refused(u.remove(t, b, "key"))(t, "AccessDenied")
		refused(expire(t, u, b, ""))(t, "AccessDenied")
		refused(u.get(t, second, "key"))(t, "AccessDenied")
	}
	refused(writer.CreateBucket(t.Context(), &s3.CreateBucketInput{Bucket: new("more")}))(t,
		"AccessDenied")
	refused(writer.CopyObject(t.Context(), &s3.CopyObjectInput{Bucket: b, Key: new("copy"),
		CopySource: new("shop-two/key")}))(t, "AccessDenied")

	refused(c.Peers[0].Do(http.MethodGet, c.url+"/shop/key"))(t, "AccessDenied")
	policy := `{"Statement": [{"Effect": "Allow", "Principal": "*", "Action": "s3:GetObject",
		"Resource": "arn:aws:s3:::shop/*"}]}`
	must(owner.setPolicy(t, b, policy))(t)
	must(c.Peers[0].Do(http.MethodGet, c.url+"/shop/key"))(t)
	must(owner.at(c.Peers[0].S3).put(t, b, "logged", nil))(t) // the policy does not lock the owner out
	same(t, "the policy", *must(owner.GetBucketPolicy(t.Context(),
		&s3.GetBucketPolicyInput{Bucket: b}))(t).Policy, policy)
	repairPolicy(t, c, owner, reader)
	notes := c.underlay(t, "s3", "key", "create", "--scope=add", "--bucket=shop", "--for=stranger")
	contains(t, notes, "can only read", "belongs to")
	notes = c.underlay(t, "s3", "key", "create", "--bucket=shop", "--for=shop")
	if strings.Contains(notes, "belongs to") || strings.Contains(notes, "can only read") {
		t.Errorf("got %q for the owner, want no warning", notes)
	}

	c.underlay(t, "account", "give", "shop", "cluster")
	must(other.get(t, second, "key"))(t)
	refused(owner.get(t, second, "key"))(t, "AccessDenied")
	log := string(must(os.ReadFile(filepath.Join(c.Dir, "peer1", "underlay.log")))(t))
	if want := fmt.Sprintf("path=/shop/logged account=%q", owner.key.Account); !strings.Contains(log,
		want) {
		t.Errorf("the log lacks %s", want)
	}
}

func repairPolicy(t *testing.T, c *cluster, owner, reader user) {
	b, second := new("shop"), new("shop-two")
	must(owner.setPolicy(t, b, denial("shop/key")))(t)
	refused(owner.copy(t, second, "copy", "shop/key?versionId=null"))(t, "AccessDenied")
	must(owner.copy(t, second, "copy", "shop/logged?versionId=null"))(t)
	for range 2 { // the owner can always repair the policy
		must(owner.setPolicy(t, b, denial("shop", "shop/*")))(t)
	}
	must(owner.GetBucketPolicy(t.Context(), &s3.GetBucketPolicyInput{Bucket: b}))(t)
	refused(owner.get(t, b, "key"))(t, "AccessDenied")
	refused(owner.GetBucketAcl(t.Context(), &s3.GetBucketAclInput{Bucket: b}))(t, "AccessDenied")
	stranger := c.newUser(t, "--for", "stranger")
	for _, u := range []user{stranger, reader} {
		refused(u.DeleteBucketPolicy(t.Context(), &s3.DeleteBucketPolicyInput{Bucket: b}))(t,
			"AccessDenied")
	}
	must(owner.DeleteBucketPolicy(t.Context(), &s3.DeleteBucketPolicyInput{Bucket: b}))(t)
}

func quota(t *testing.T, c *cluster, _ user) {
	u := c.newUser(t, "--for", "small", "--max-bytes", "1000")
	b := u.makeBucket(t, "small")
	refused(u.put(t, b, "a", testkit.RandomBytes(1001)))(t, "StatusCode: 507")
	must(u.put(t, b, "a", testkit.RandomBytes(600)))(t)
	must(u.put(t, b, "a", testkit.RandomBytes(700)))(t)
	refused(u.put(t, b, "b", testkit.RandomBytes(600)))(t, "QuotaExceeded")
	refused(u.get(t, b, "b"))(t, "NoSuchKey")
	c.underlay(t, "s3", "give", *b, "cluster")
	again := u.makeBucket(t, "small-again")
	must(u.put(t, again, "b", testkit.RandomBytes(600)))(t)

	tiny := c.newUser(t, "--for", "tiny", "--max-bytes", "100")
	c.underlay(t, "s3", "give", *again, "tiny")
	must(tiny.get(t, again, "b"))(t)
	refused(tiny.put(t, again, "c", testkit.RandomBytes(10)))(t, "has 600 of 100 bytes")
	must(u.put(t, u.makeBucket(t, "small-third"), "b", testkit.RandomBytes(1000)))(t)
	must(tiny.remove(t, again, "b"))(t)
	must(tiny.put(t, again, "c", testkit.RandomBytes(100)))(t)
}

func websiteQuota(t *testing.T, c *cluster, _ user) {
	u := c.newUser(t, "--for", "author", "--max-bytes", "25000")
	b := u.makeBucket(t, "crowded")
	must(u.put(t, b, "big", testkit.RandomBytes(10000)))(t)
	must(u.publish(t, b))(t)
	must(u.put(t, b, "index.html", []byte("new")))(t)
	c.awaitListed(t, "names set --keep")
	c.underlay(t, "names", "set", "--keep=1", *b)
	c.awaitListed(t, "/ipns/crowded")
	same(t, "the page", string(must(c.Peers[1].Fetch("/ipns/crowded/"))(t)), "new")
}

// send sends the text of a request for a link to a peer, and returns the status and the body of the
// first answer. The link's host is only named in the request.
func (c *cluster) send(t *testing.T, method, link, rest string, hangUp bool) string {
	conn := must(net.Dial("tcp", strings.TrimPrefix(c.Peers[1%len(c.Peers)].S3, "http://")))(t)
	defer conn.Close()
	to := must(url.Parse(link))(t)
	must(fmt.Fprintf(conn, "%s %s HTTP/1.1\r\nHost: %s\r\n%s", method, to.RequestURI(), to.Host,
		rest))(t)
	in := bufio.NewReader(conn)
	answer := must(http.ReadResponse(in, nil))(t)
	if hangUp { // after 100 Continue
		testkit.Must(t, conn.(*net.TCPConn).CloseWrite())
		answer = must(http.ReadResponse(in, nil))(t)
	}
	return fmt.Sprintf("%d %s", answer.StatusCode, must(io.ReadAll(answer.Body))(t))
}

func links(t *testing.T, c *cluster, u user) {
	b := u.makeBucket(t, "links")
	must(u.put(t, b, "healthz", []byte("content")))(t)
	hosted := s3.New(u.at("http://s3.test").Options(), func(o *s3.Options) { o.UsePathStyle = false })
	link := must(s3.NewPresignClient(hosted).PresignGetObject(t.Context(),
		&s3.GetObjectInput{Bucket: b, Key: new("healthz")}))(t).URL
	same(t, "the host", must(url.Parse(link))(t).Host, "links.s3.test")
	same(t, "host style", c.send(t, "GET", link, "\r\n", false), "200 content")

	sign := func(date any, resource string) string {
		mac := hmac.New(sha1.New, []byte(u.key.Secret))
		fmt.Fprintf(mac, "GET\n\n\n%v\n%s", date, resource)
		return base64.StdEncoding.EncodeToString(mac.Sum(nil))
	}
	for _, r := range []struct {
		sent, signed string
		age          time.Duration
		want         string
	}{
		{"/links/healthz", "/links/healthz", 0, "200 content"},
		{"/links?prefix=h", "/links/", 0, "<Key>healthz</Key>"},
		{"/links/healthz", "/links/other", 0, "SignatureDoesNotMatch"},
		{"/links?acl", "/links/", 0, "SignatureDoesNotMatch"},
		{"/links?ownershipControls", "/links/", 0, "403 "},
		{"/links/healthz", "/links/healthz", time.Hour, "RequestTimeTooSkewed"},
	} {
		date := time.Now().Add(-r.age).UTC().Format(http.TimeFormat)
		if got := c.send(t, "GET", c.url+r.sent, fmt.Sprintf("Date: %s\r\nAuthorization: AWS %s:%s\r\n\r\n",
			date, u.key.ID, sign(date, r.signed)), false); !strings.Contains(got, r.want) {
			t.Errorf("version 2 in a header, %+v: got %s", r, got)
		}
	}
	older := func(end time.Time) string {
		return fmt.Sprintf("%s/links/healthz?AWSAccessKeyId=%s&Expires=%d&Signature=%s", c.url, u.key.ID,
			end.Unix(), url.QueryEscape(sign(end.Unix(), "/links/healthz")))
	}
	link = older(time.Now().Add(time.Hour))
	same(t, "version 2", c.send(t, "GET", link, "\r\n", false), "200 content")
	same(t, "another method", c.send(t, "DELETE", link, "\r\n", false)[:3], "400")
	same(t, "another operation", c.send(t, "GET", link+"&retention", "\r\n", false)[:3], "400")
	same(t, "expired", c.send(t, "GET", older(time.Now().Add(-time.Hour)), "\r\n", false)[:3], "403")

	const series = `underlay_http_requests_total{api="s3",code="2xx",handler="object",method="GET"}`
	if !strings.Contains(string(must(c.Peers[1].Do("GET", c.Peers[1].API+"/metrics"))(t)), series) {
		t.Errorf("the metrics lack %s", series)
	}
}

func badRequests(t *testing.T, c *cluster, u user) {
	b, key := u.makeBucket(t, "bad"), new("key")
	link := must(s3.NewPresignClient(u.Client).PresignPutObject(t.Context(),
		&s3.PutObjectInput{Bucket: b, Key: key}))(t).URL
	const waits = "Content-Length: 100\r\nExpect: 100-continue\r\n\r\n"
	if got := c.send(t, "PUT", link, waits+"a part", true); !strings.Contains(got, "IncompleteBody") {
		t.Errorf("an upload that is cut off: got %s, want IncompleteBody", got)
	}
	same(t, "the first answer to a stranger", c.send(t, "PUT", c.url+"/bad/key", waits, false)[:3],
		"403")
	refused(u.PutObject(t.Context(),
		&s3.PutObjectInput{Bucket: b, Key: key, ChecksumCRC32: new("AAAAAA=="),
			Body: strings.NewReader(string(testkit.RandomBytes(256 << 10))), // ends with a leaf
		}))(t, "BadDigest")
	refused(u.PutObject(t.Context(), &s3.PutObjectInput{Bucket: b, Key: key,
		SSECustomerAlgorithm: new("AES256")}))(t, "NotImplemented")
	refused(u.get(t, b, *key))(t, "NoSuchKey")
	for _, name := range []string{"a..b", "healthz"} {
		refused(u.CreateBucket(t.Context(), &s3.CreateBucketInput{Bucket: &name}))(t,
			"InvalidBucketName")
	}
	refused(u.PutBucketPolicy(t.Context(), &s3.PutBucketPolicyInput{Bucket: b,
		Policy: new(strings.Repeat(" ", 4<<20+1))}))(t, "MalformedPolicy")
}
