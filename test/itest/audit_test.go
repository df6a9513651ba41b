package itest

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/underlay/underlay/api"
)

// auditCase is a request, and the entry that it must leave in the audit log.
type auditCase struct {
	by      *actor
	request string // see actor.do
	logged  string // a part of "WHAT: DETAIL"; empty: it leaves no entry
}

// Ann owns the resources. She, an administrator, Bob and a stranger change them through a follower,
// with every API. Each new entry must name the one who has sent the request. Bob and the
// administrator are behind a trusted proxy.
func TestAuditNamesTheActor(t *testing.T) {
	t.Parallel()
	c := startWithAdmin(t, "gateway: {trusted_proxies: [127.0.0.1]}\n", "--peers", "2")
	follower := c.Others(c.Leader())[0]
	s := auditScene{
		Cluster: c,
		ann:     newActor(t, follower, "ann", `"add", "pin"`),
		bob:     newActor(t, follower, "bob", `"add", "pin"`),
		root:    newActor(t, follower, "root", `"admin"`),
		ci:      newActor(t, follower, "ann", `"publish:site"`),
		nobody:  &actor{Peer: follower, account: "anybody"},
	}
	s.bob.putBehindProxy("198.51.100.7")
	s.root.putBehindProxy("2001:db8::7")
	for _, group := range []struct {
		name  string
		deeds func(*testing.T) []auditCase
	}{
		{"pins", s.pins}, {"requests", s.requests}, {"names", s.names}, {"buckets", s.buckets},
		{"objects", s.objects}, {"files", s.files}, {"keys", s.keys}, {"cluster", s.cluster},
	} {
		t.Run(group.name, func(t *testing.T) {
			for _, d := range group.deeds(t) {
				s.expect(t, d)
			}
		})
	}
	t.Run("histories", s.expectHistories)
	t.Run("adoption", s.expectAdoption)
}

// auditScene has the actors. ci is a token of Ann's account that may only publish.
type auditScene struct {
	*Cluster
	ann, bob, root, ci, nobody *actor
}

// entriesAfter reads the audit log through one of the two peers.
func (s auditScene) entriesAfter(t *testing.T, id string, turn int) (all []api.AuditEntry) {
	t.Helper()
	lines, err := s.Peers[turn%2].Do("GET", "/audit?limit=10000&since="+cmp.Or(id, "0"))
	if err != nil {
		t.Fatal(err)
	}
	for line := range bytes.Lines(lines) {
		var e api.AuditEntry
		if err := json.Unmarshal(line, &e); err != nil {
			t.Fatal(err)
		}
		all = append(all, e)
	}
	return all
}

func (s auditScene) expect(t *testing.T, d auditCase) {
	t.Helper()
	before := s.entriesAfter(t, "", 0)
	credential, err := d.by.do(t.Context(), d.request)
	if err != nil && d.logged != "" {
		t.Errorf("%s: %v", d.request, err)
		return
	}
	entries := s.entriesAfter(t, before[len(before)-1].ID, len(before))
	for _, e := range entries {
		if d.logged == "" || e.Account != d.by.account || e.Credential != credential ||
			e.From != "127.0.0.1" || e.Client != d.by.client || e.Via != d.by.ID {
			t.Errorf("%s by %s with %s is logged as %+v", d.request, d.by.account, credential, e)
		}
	}
	if strings.HasPrefix(d.request, "s3 ") && strings.Contains(d.logged, "s3://") && len(entries) > 1 {
		t.Errorf("%s has several entries: %+v", d.request, entries)
	}
	if d.logged != "" && !slices.ContainsFunc(entries, func(e api.AuditEntry) bool {
		return strings.Contains(e.What+": "+e.Detail, d.logged)
	}) {
		t.Errorf("%s: no entry has %q: %+v", d.request, d.logged, entries)
	}
}

func (s auditScene) pins(*testing.T) []auditCase {
	one, two := InlineCID("audited pin"), InlineCID("audited pin of two")
	return []auditCase{
		{s.ann, "rpc pin/add?arg=" + one, "pin " + one},
		{s.ann, "rpc pin/rm?arg=" + one, "unpin " + one},
		{s.ann, "rest POST /pins/" + one, "pin " + one},
		{s.root, "rest DELETE /pins/" + one + "?all-owners=true", "unpin " + one},
		{s.ann, "console /ui/pins cid=" + two, "pin " + two},
		{s.bob, "rest POST /pins/" + two, "pin " + two},
		{s.bob, "rest DELETE /pins/" + two, "unpin " + two},
		{s.root, "rpc pin/rm?all-owners=true&arg=" + two, "unpin " + two},
		{s.ann, "rest POST /pins/" + one + "/claims/own", "pin " + one},
		{s.root, "console /ui/pins/selected do=extend&expires=1h&cid=" + one, ""},
		{s.root, "console /ui/pins/selected do=remove&cid=" + one, ""},
		{s.root, "console /ui/pins/selected do=remove-all-owners&cid=" + one, "unpin " + one},
	}
}

func (s auditScene) requests(t *testing.T) []auditCase {
	content := InlineCID("audited request")
	request := func() string {
		made, err := s.ann.RequestPin(content, "audited")
		if err != nil {
			t.Fatal(err)
		}
		return "/psa/pins/" + made.RequestID
	}
	body := fmt.Sprintf(` {"cid": %q}`, content)
	return []auditCase{
		{s.ann, "rest POST /psa/pins" + body, "pin " + content},
		{s.ann, "rest DELETE " + request(), "pin " + content},
		{s.root, "rest POST " + request() + "?all-owners=true" + body, "pin " + content},
		{s.root, "rest DELETE " + request() + "?all-owners=true", "pin " + content},
		{s.bob, "rest DELETE " + request(), ""},
	}
}

func (s auditScene) names(*testing.T) []auditCase {
	publish := func(text string) string {
		return fmt.Sprintf(`rest POST /names/site {"cid": %q}`, InlineCID(text))
	}
	return []auditCase{
		{s.ann, publish("first"), "published site"},
		{s.ci, publish("second"), "replaced site"},
		{s.root, publish("third"), "replaced site"},
		{s.bob, publish("refused"), ""},
		{s.root, "rpc name/publish?key=site&allow-offline=true&arg=" + InlineCID("fourth"),
			"replaced site"},
		{s.root, "console /ui/names/site do=down", "took down site"},
		{s.ann, "console /ui/names/site do=up", "brought back site"},
		{s.root, `rest POST /names/site {"account": "bob"}`, "handed over site"},
		{s.bob, "rest DELETE /names/site", "removed site"},
	}
}

func (s auditScene) buckets(*testing.T) []auditCase {
	const b = "s3 PUT /settings"
	return []auditCase{
		{s.ann, b, "create the bucket settings"},
		{s.ann, b + "?policy " + policyFor("settings", s.bob.account), "PUT s3://settings?policy"},
		{s.bob, b + "?versioning " + versioningOn, "PUT s3://settings?versioning"},
		{s.root, b + "?object-lock <ObjectLockConfiguration><ObjectLockEnabled>Enabled" +
			"</ObjectLockEnabled></ObjectLockConfiguration>", "PUT s3://settings?object-lock"},
		{s.bob, b + "?cors <CORSConfiguration><CORSRule><AllowedOrigin>*</AllowedOrigin>" +
			"<AllowedMethod>GET</AllowedMethod></CORSRule></CORSConfiguration>", "?cors"},
		{s.root, b + "?lifecycle <LifecycleConfiguration><Rule><Status>Enabled</Status><Filter/>" +
			"<Expiration><Days>9</Days></Expiration></Rule></LifecycleConfiguration>", "?lifecycle"},
		{s.root, b + "?acl&x-amz-acl=private", "PUT s3://settings?acl"},
		{s.bob, b + "?tagging " + tagSet, "PUT s3://settings?tagging"},
		{s.bob, "s3 DELETE /settings?cors", "DELETE s3://settings?cors"},
		{s.bob, b + "?website " + website, "publish the bucket settings"},
		{s.root, "console /ui/buckets/settings do=unpublish", "stop publishing the bucket"},
		{s.root, "console /ui/buckets/settings do=publish", "publish the bucket settings"},
		{s.root, `rest POST /buckets/settings/give {"account": "bob"}`, "give the bucket settings"},
		{s.root, "s3 DELETE /settings", "remove the bucket settings"},
		{s.ann, "console /ui/buckets name=other", "create the bucket other"},
		{s.bob, "s3 DELETE /other", ""},
		{s.root, "console /ui/buckets/other do=remove", "remove the bucket other"},
	}
}

func (s auditScene) objects(*testing.T) []auditCase {
	return []auditCase{
		{s.ann, "s3 PUT /inbox", "create the bucket inbox"},
		{s.ann, "s3 PUT /inbox?policy " + policyFor("inbox", "*"), "?policy"},
		{s.ann, "s3 PUT /inbox/a from ann", "put s3://inbox/a"},
		{s.bob, "s3 PUT /inbox/a from ann", "put s3://inbox/a"}, // changes no pin
		{s.bob, "s3 PUT /inbox/b from ann", "put s3://inbox/b"},
		{s.bob, "s3 PUT /inbox/b over shared content", "put s3://inbox/b"},
		{s.bob, "s3 PUT /inbox/b from bob", "pin " + missingCIDOf("from bob") + ": put s3://inbox/b"},
		{s.nobody, "s3 PUT /inbox/c from anybody", "put s3://inbox/c"},
		{s.bob, "presigned inbox d", "put s3://inbox/d"},
		{s.bob, "form inbox e", "put s3://inbox/e"},
		{s.bob, "multipart inbox f", "put s3://inbox/f"},
		{s.root, "upload /ui/buckets/inbox/upload", "put s3://inbox/"},
		{s.bob, "s3 PUT /inbox/a?tagging " + tagSet, "the tags or the lock of s3://inbox/a"},
		{s.ann, "s3 DELETE /inbox", ""}, // it is not empty
		{s.bob, "s3 DELETE /inbox/missing", ""},
		{s.root, "rest POST /buckets/inbox/snapshot", "pin "},
		{s.nobody, "s3 DELETE /inbox/b", "delete s3://inbox/b"},
		{s.root, "console /ui/buckets/inbox do=delete&key=c", "delete s3://inbox/c"},
		{s.bob, "s3 POST /inbox?delete <Delete><Object><Key>d</Key></Object><Object><Key>e</Key>" +
			"</Object></Delete>", "delete s3://inbox/d and 1 more"},
		{s.ann, "s3 PUT /inbox?versioning " + versioningOn, "?versioning"},
		{s.bob, "s3 DELETE /inbox/a", "delete s3://inbox/a"}, // only adds a marker
		{s.root, "s3 PUT /inbox?website " + website, "publish the bucket inbox"},
		{s.bob, "s3 PUT /inbox/index.html later", "put s3://inbox/index.html"},
	}
}

func (s auditScene) files(*testing.T) []auditCase {
	return []auditCase{
		{s.ann, "rpc files/mkdir?arg=/a", "files/mkdir /a"},
		{s.ann, "upload /api/v0/files/write?create=true&arg=/a/b", "files/write /a/b"},
		{s.bob, "upload /api/v0/add?pin=false&to-files=/c", "add /c"},
		{s.bob, "upload /api/v0/add?to-files=/d", "add /d"},
		{s.root, "rpc files/mv?arg=/a/b&arg=/b", "files/mv /a/b /b"},
		{s.root, "console /ui/files/folder path=/a&name=e", "files: folder /a/e"},
		{s.ann, "upload /ui/files/upload?path=/a", "uploaded to"},
		{s.ann, "rpc files/rm?arg=/missing", ""},
		{s.ann, "rpc files/flush", ""},
		{s.ann, "rpc files/rm?recursive=true&arg=/a", "files/rm /a"},
	}
}

func (s auditScene) keys(*testing.T) []auditCase {
	return []auditCase{
		{s.ann, "rpc key/gen?arg=one", "key/gen one"},
		{s.root, "rpc key/rename?arg=one&arg=two", "key/rename one two"},
		{s.bob, "rpc key/rm?arg=two", ""},
		{s.root, "rpc key/rm?arg=two", "key/rm two"},
		{s.ann, "rpc key/gen?arg=three", "key/gen three"},
		{s.ann, "rpc key/rm?arg=three", "key/rm three"},
	}
}

func (s auditScene) cluster(*testing.T) []auditCase {
	exported := fmt.Sprintf(`{"cid": %q, "type": "pin", "max_depth": -1, `+
		`"replication_factor_min": -1, "replication_factor_max": -1}`, InlineCID("restored"))
	return []auditCase{
		{s.root, `rest POST /access/tokens {"name": "x", "for": "ann", "scopes": ["read"]}`, "create "},
		{s.root, "rest DELETE /access/s3keys/" + s.ci.key.ID, "revoke "},
		{s.root, "console /ui/admin/revoke kind=token&id=" + s.ci.tokenID, "revoke "},
		{s.root, `rest PUT /access/accounts/bob {"max_pins": 1000}`, "change the account"},
		{s.root, fmt.Sprintf(`rest POST /deny {"rule": "/ipfs/%s"}`, missingCIDOf("denied")), "deny "},
		{s.root, "rpc config?arg=Gateway.RootRedirect&arg=/ipfs/x", "config Gateway.RootRedirect"},
		{s.root, "rpc pin/remote/service/add?arg=own&arg=" + s.root.PSA + "&arg=secret",
			"pin/remote/service/add own"},
		{s.root, "rest POST /restore?force=true&pins-only=true " + exported,
			"POST /restore: restore from a file"},
	}
}

// expectAdoption checks the entries of work that goes on after its request.
func (s auditScene) expectAdoption(t *testing.T) {
	content := InlineCID("adopted")
	s.expect(t, auditCase{s.root, fmt.Sprintf(`rest POST /moves {"list": %q}`, content), "start the move"})
	want := api.AuditEntry{Account: s.root.account, Credential: "token " + s.root.tokenID,
		From: "127.0.0.1", Client: s.root.client, Via: s.root.ID, What: "pin " + content}
	Eventually(t, time.Minute, func() error {
		entries := s.entriesAfter(t, "", 0)
		last := entries[len(entries)-1]
		want.ID, want.At = last.ID, last.At
		if last != want {
			return fmt.Errorf("the last entry is %+v, want %+v", last, want)
		}
		return nil
	})
}

// expectHistories checks the histories of the names, once the cluster has published Bob's last
// write.
func (s auditScene) expectHistories(t *testing.T) {
	ann, bob, root := s.ann.account, s.bob.account, s.root.account
	want := map[string][]string{
		"site":     {ann, ann + " token " + s.ci.tokenID, root, root, root, ann, root, bob},
		"settings": {bob, root, root, root, root},
		"inbox":    {root, "cluster"},
	}
	Eventually(t, time.Minute, func() error {
		var changes []api.NameChange
		if err := s.root.get("/history/names", &changes); err != nil {
			return err
		}
		got := make(map[string][]string)
		for _, c := range slices.Backward(changes) {
			got[c.Title] = append(got[c.Title], strings.TrimSpace(c.By+" "+c.Credential))
		}
		if fmt.Sprint(got) != fmt.Sprint(want) {
			return fmt.Errorf("the names were changed by\n%q, want\n%q", got, want)
		}
		return nil
	})
}

const (
	versioningOn = "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>"
	tagSet       = "<Tagging><TagSet><Tag><Key>a</Key><Value>b</Value></Tag></TagSet></Tagging>"
	website      = "<WebsiteConfiguration><IndexDocument><Suffix>index.html</Suffix>" +
		"</IndexDocument></WebsiteConfiguration>"
)

// policyFor returns a policy that lets a principal do everything with a bucket.
func policyFor(bucket, principal string) string {
	return fmt.Sprintf(`{"Statement": [{"Effect": "Allow", "Principal": %q, "Action": "s3:*",
		"Resource": ["arn:aws:s3:::%s", "arn:aws:s3:::%[2]s/*"]}]}`, principal, bucket)
}
