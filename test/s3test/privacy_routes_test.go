package s3test

import (
	"bytes"
	"context"
	"crypto/md5"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
	"github.com/ipfs/boxo/ipld/merkledag"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/client"
	"github.com/underlay/underlay/test/itest"
	"github.com/underlay/underlay/test/testkit"
)

// markedObject is an object whose key, headers and content are recognizable.
type markedObject struct {
	bucket, key string
	content     []byte
}

func newMarked(bucket, mark string, lines int) markedObject {
	return markedObject{bucket, "name-" + mark, bytes.Repeat([]byte("content-"+mark+"\n"), lines)}
}

// guess returns the CID of the object's first leaf, as somebody computes it who guesses the content.
func (m markedObject) guess() string {
	return merkledag.NewRawNode(m.content[:min(len(m.content), 256<<10)]).Cid().String()
}

// traces returns the texts that reveal the object, or confirm a guess.
func (m markedObject) traces() []string {
	tag, sum := md5.Sum(m.content), sha256.Sum256(m.content)
	return []string{m.key[len("name-"):][:12], m.guess(), hex.EncodeToString(tag[:]),
		base64.StdEncoding.EncodeToString(sum[:])}
}

func (m markedObject) put(t *testing.T, u user, encryption types.ServerSideEncryption) {
	must(u.PutObject(t.Context(), &s3.PutObjectInput{Bucket: &m.bucket, Key: &m.key,
		Body: bytes.NewReader(m.content), ServerSideEncryption: encryption,
		ChecksumAlgorithm: types.ChecksumAlgorithmSha256,
		Metadata:          map[string]string{"of": m.key[:17]}}))(t)
}

func (u user) makePrivate(t testing.TB, bucket *string) (any, error) {
	rule := types.ServerSideEncryptionRule{ApplyServerSideEncryptionByDefault: &types.
		ServerSideEncryptionByDefault{SSEAlgorithm: types.ServerSideEncryptionAes256}}
	return u.PutBucketEncryption(t.Context(), &s3.PutBucketEncryptionInput{Bucket: bucket,
		ServerSideEncryptionConfiguration: &types.ServerSideEncryptionConfiguration{
			Rules: []types.ServerSideEncryptionRule{rule}}})
}

// storeMarked stores private objects in all ways. It returns those that exist in the end, and all.
func storeMarked(t *testing.T, c *cluster, u user) (kept, all []markedObject) {
	must(u.makePrivate(t, u.makeBucket(t, "vault")))(t)
	u.makeBucket(t, "mixed")
	c.do(t, u, "PUT /vault?versioning",
		"<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>")
	small, large := newMarked("vault", "small-7f3a91c2", 1), newMarked("vault", "large-90bc11e7", 40_000)
	long, asked := newMarked("vault", "long-5d20aa4e0", 1), newMarked("mixed", "asked-c81f02d9", 1)
	parts, open := newMarked("vault", "parts-2b6e77f1", 1), newMarked("vault", "open-e4419c30b", 1)
	gone := newMarked("vault", "gone-a0937be25", 1)
	long.key += strings.Repeat("-", 900)
	for _, m := range []markedObject{small, small, large, long, gone} {
		m.put(t, u, "")
	}
	asked.put(t, u, types.ServerSideEncryptionAes256)
	c.do(t, u, "PUT /vault/"+small.key+"?tagging", "<Tagging><TagSet></TagSet></Tagging>",
		"Origin: http://site.test")
	must(u.remove(t, &gone.bucket, gone.key))(t)
	for _, m := range []markedObject{open, parts} {
		at := "/vault/" + m.key + "?uploadId=" +
			element(c.do(t, u, "POST /vault/"+m.key+"?uploads", ""), "UploadId")
		c.do(t, u, "PUT "+at+"&partNumber=1", string(m.content))
		if m.key == parts.key {
			c.do(t, u, "POST "+at, "<CompleteMultipartUpload><Part><PartNumber>1</PartNumber><ETag>"+
				m.traces()[2]+"</ETag></Part></CompleteMultipartUpload>")
		}
	}
	kept = []markedObject{small, large, long, asked, parts}
	return kept, append([]markedObject{open, gone}, kept...)
}

// outsider tries the access routes of a cluster. It has no S3 key, and the APIs are open to it.
type outsider struct {
	*cluster
	t       *testing.T
	guesses []string // the CIDs of guessed content
}

// get returns a response with its status, or the error.
func (o outsider) get(method, url string, headers ...string) string {
	return exchange(o.t, newRequest(o.t, url, method+" ", "", headers...))
}

// onEachPeer joins the results for all peers.
func (o outsider) onEachPeer(f func(*itest.Peer) string) (all string) {
	for _, p := range o.Peers {
		all += f(p) + "\n"
	}
	return all
}

func (o outsider) api(method string, paths ...string) string {
	return o.onEachPeer(func(p *itest.Peer) (all string) {
		for _, path := range paths {
			all += o.get(method, p.API+path)
		}
		return all
	})
}

// pinned returns the CIDs of all pins.
func (o outsider) pinned() (all []string) {
	for cid := range must(o.Peers[0].Allocations())(o.t) {
		all = append(all, cid)
	}
	return all
}

// gateway returns all pinned content, and that of each guess which a peer has.
func (o outsider) gateway() (all string) {
	for _, cid := range o.pinned() {
		all += o.get("GET", o.Peers[0].Gateway+"/ipfs/"+cid+"?format=car")
	}
	return all + o.onEachPeer(func(p *itest.Peer) (found string) {
		for _, cid := range o.guesses {
			got := o.get("GET", p.Gateway+"/ipfs/"+cid, "Cache-Control: only-if-cached")
			if strings.HasPrefix(got, "200") {
				found += got
			}
		}
		return found
	})
}

// routing checks that each peer names providers for the public object, and for no other pin.
func (o outsider) routing(public string) {
	for _, p := range o.Peers {
		for _, cid := range append(o.pinned(), o.guesses...) {
			got := o.get("GET", p.Gateway+"/routing/v1/providers/"+cid)
			want := `{"Providers":[]}`
			if cid == public {
				want = "/dns4/gw.example.org/tcp/443/tls/http"
			}
			if !strings.Contains(got, want) {
				o.t.Errorf("%s: got %q for the providers of %s, want %s", p.Name, got, cid, want)
			}
		}
	}
}

// bitswap returns the blocks that a stock node gets for the pins.
func (o outsider) bitswap() (all string) {
	env := []string{"IPFS_PATH=" + o.t.TempDir(), "IPFS_TELEMETRY=off"}
	ipfs := func(args ...string) (string, error) { return run(o.t, env, itest.Kubo(o.t), args...) }
	must(ipfs("init", "--profile=test,autoconf-off"))(o.t)
	ctx, stop := context.WithCancel(o.t.Context())
	daemon := exec.CommandContext(ctx, itest.Kubo(o.t), "daemon", "--routing=none")
	daemon.Env = env
	testkit.Must(o.t, daemon.Start())
	defer func() { stop(); _ = daemon.Wait() }() // it is killed
	for _, p := range o.Peers {
		var node struct{ Addresses []string }
		testkit.Must(o.t, json.Unmarshal([]byte(must(p.NodeRPC("id"))(o.t)), &node))
		itest.Eventually(o.t, time.Minute, func() error {
			if _, err := os.Stat(filepath.Join(env[0][len("IPFS_PATH="):], "api")); err != nil {
				return err
			}
			_, err := ipfs("swarm", "connect", node.Addresses[0])
			return err
		})
	}
	for _, cid := range o.pinned() {
		all += must(ipfs("dag", "export", "--timeout=1m", cid))(o.t)
	}
	return all
}

// events returns all events up to that of the last pin.
func (o outsider) events(last string) (all string) {
	err := o.cluster.api.Events(o.t.Context(), client.EventOptions{Since: "0"},
		func(_ client.Event, raw []byte) error {
			all += string(raw)
			if strings.Contains(string(raw), last) {
				return io.EOF
			}
			return nil
		})
	refused(nil, err)(o.t, "EOF")
	return all
}

// files returns the files below a directory whose paths match a pattern, with their names.
func (o outsider) files(dir, pattern string) (all string) {
	testkit.Must(o.t, filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err == nil && entry.Type().IsRegular() && regexp.MustCompile(pattern).MatchString(path) {
			content, _ := os.ReadFile(path) // a peer may have removed it
			all += path + string(content)
		}
		return nil
	}))
	return all
}

// unpacked returns a text together with all that it has in base64.
func unpacked(text string) string {
	for _, encoded := range regexp.MustCompile(`[A-Za-z0-9+/]{20,}=*`).FindAllString(text, -1) {
		decoded, _ := base64.StdEncoding.DecodeString(encoded) // other long words decode to nothing
		text += string(decoded)
	}
	return text
}

// No route shows a private object. Each shows a public one, so the test would see it.
func accessRoutes(t *testing.T, c *cluster, u user, private []markedObject) {
	public := newMarked(*u.makeBucket(t, "open"), "public-68d1f5ab", 1)
	public.put(t, u, "")
	o := outsider{c, t, []string{public.guess()}}
	for _, m := range private {
		o.guesses = append(o.guesses, m.guess())
	}
	dir := t.TempDir()
	c.underlay(t, "backup", "--state-only", filepath.Join(dir, "backup"))
	c.underlay(t, "export", filepath.Join(dir, "export"))
	refs := o.onEachPeer(func(p *itest.Peer) string { return must(p.NodeRPC("refs/local"))(t) })
	for route, seen := range map[string]string{
		"logs":          o.files(c.Dir, `underlay\.log$`), // before the guesses
		"the gateway":   o.gateway(),
		"bitswap":       o.bitswap(),
		"RPC":           o.api("POST", "/api/v0/pin/ls?names=true"),
		"blocks":        refs,
		"REST":          o.api("GET", "/pins", "/allocations", "/buckets", "/metrics"),
		"events":        o.events(public.guess()),
		"the audit log": o.api("GET", "/audit?limit=1000"),
		"the console":   o.api("GET", "/ui/pins", "/ui/", "/ui/history", "/ui/buckets/open"),
		"packs":         o.files(c.Dir, "/packs/"),
		"a backup":      unpacked(o.files(dir, "backup$")),
		"an export":     unpacked(o.files(dir, "/export/")),
	} {
		shows := func(m markedObject) (found []string) {
			return slices.DeleteFunc(m.traces(), func(s string) bool { return !strings.Contains(seen, s) })
		}
		if len(shows(public)) == 0 {
			t.Errorf("%s: got no trace of the public object in %.300q", route, seen)
		}
		for _, m := range private {
			if found := shows(m); len(found) > 0 {
				t.Errorf("%s shows %q of %.30s", route, found, m.key)
			}
		}
	}
	o.routing(public.guess())
}

// s3Routes tries the S3 API as a stranger, as another account, and with a link after its end.
func s3Routes(t *testing.T, c *cluster, u user, m markedObject) {
	other := c.newUser(t, "--for=other")
	other.makeBucket(t, "loot")
	at := "/" + m.bucket + "/" + m.key
	for _, who := range []user{{}, other} {
		for _, line := range []string{"GET " + at, "GET " + at + "?attributes", "GET /vault/absent",
			"GET /vault", "GET /vault?versions", "GET /vault?uploads"} {
			status(t, line, c.request(t, who, line, "", "X-Amz-Object-Attributes: ETag"), "403")
		}
	}
	refused(other.copy(t, new("loot"), "a", at))(t, "AccessDenied")
	link := must(s3.NewPresignClient(u.Client, s3.WithPresignExpires(3*time.Second)).PresignGetObject(
		t.Context(), &s3.GetObjectInput{Bucket: &m.bucket, Key: &m.key}))(t).URL
	itest.Eventually(t, time.Minute, func() error {
		answer := must(http.Get(link))(t)
		answer.Body.Close()
		if headers := fmt.Sprint(answer.Header); strings.Contains(headers, "baf") {
			t.Fatalf("a link shows a CID: %s", headers)
		}
		if answer.StatusCode != http.StatusForbidden {
			return fmt.Errorf("got status %d after the end of a link", answer.StatusCode)
		}
		return nil
	})
}

// consoleOfOthers comes last, because its tokens close the API.
func consoleOfOthers(t *testing.T, c *cluster, m markedObject) {
	grant := func(r api.GrantRequest) string {
		return must(c.api.Grant(t.Context(), client.Tokens, r))(t).Token
	}
	admin := grant(api.GrantRequest{Name: "admin", Scopes: []string{"admin"}})
	c.As(admin)
	c.api = must(client.New(client.Options{URL: c.Peers[0].API, Token: admin}))(t)
	t.Cleanup(c.api.Close)
	o := outsider{cluster: c, t: t}
	for account, sees := range map[string]bool{"owner": true, "other": false} {
		token := grant(api.GrantRequest{Name: account, For: account, Scopes: []string{"add", "pin"}})
		page := o.get("GET", c.Peers[0].API+"/ui/buckets/vault", "Authorization: Bearer "+token)
		if strings.Contains(page, m.key) != sees {
			t.Errorf("the console of %s: got %.200q, want that it shows the object: %t", account, page, sees)
		}
	}
	onlyMe(t, c, admin)
}

// onlyMe stores a file for "Only me" as the operator, whose account a new key has by default.
func onlyMe(t *testing.T, c *cluster, admin string) {
	body, kind := form(t, map[string]string{"who": "me"}, "letter.txt")
	exchange(t, newRequest(t, c.Peers[0].API, "POST /ui/upload", body, kind,
		"Authorization: Bearer "+admin))
	all := must(c.api.Buckets(t.Context()))(t)
	i := slices.IndexFunc(all,
		func(b api.Bucket) bool { return strings.HasPrefix(b.Name, "private-files-") })
	if i < 0 {
		t.Fatalf("got no private files among %+v", all)
	}
	withKey := func(flags ...string) (u user) {
		out := must(run(t, []string{"UNDERLAY_TOKEN=" + admin}, itest.Underlay(t),
			append([]string{"s3", "key", "create", "--json", "--api", c.Peers[0].API}, flags...)...))(t)
		testkit.Must(t, json.Unmarshal([]byte(out), &u.key))
		return u.at(c.url)
	}
	name, other := &all[i].Name, withKey()
	refused(other.get(t, name, "letter.txt"))(t, "--bucket "+*name)
	refused(other.remove(t, name, "letter.txt"))(t, "--bucket "+*name)
	same(t, "the file", string(must(withKey("--bucket", *name).get(t, name, "letter.txt"))(t)),
		"content")
}
