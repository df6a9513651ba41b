package itest

import (
	"bytes"
	"context"
	"crypto/md5"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/test/testkit"
)

// inventory is one of everything that a cluster can keep, with the credentials of its owners.
type inventory struct {
	*site
	tokens  map[string]string    // by account; "" is the administrator
	keys    map[string]api.S3Key // likewise
	large   string               // the CID of a file with many blocks
	uploads []unfinishedUpload
	// gatewayKey is in each query of the gateway.
	gatewayKey string
	// queries have the results that a restore must bring back, besides the lists that every
	// cluster has.
	queries []query
}

// newInventory makes only the accounts. The site must have an admin token.
func newInventory(s *site) *inventory {
	inv := &inventory{site: s, tokens: map[string]string{"": s.token}, keys: map[string]api.S3Key{}}
	inv.fillAccounts()
	return inv
}

// fillInventory fills a cluster through every resource.
func fillInventory(s *site) *inventory {
	e := newInventory(s)
	e.fillGatewayKeys()
	e.fillPins()
	e.fillUploads()
	e.fillFilesAndKeys()
	e.fillNames()
	e.fillBuckets()
	e.fillMirrors()
	return e
}

// as returns a client of an account. Accounts use different peers.
func (inv *inventory) as(account string) *Peer {
	peers := inv.running()
	return peers[len(account)%len(peers)].As(inv.tokens[account])
}

func (inv *inventory) fillAccounts() {
	p := inv.as("")
	inv.must(p.send(http.MethodPut, "/access/tenants", strings.NewReader(`{"on":true}`), ""))
	for _, account := range []string{"anna", "bob", scribe} {
		var made struct{ Token string }
		p.postFor(inv.t, "/access/tokens", fmt.Sprintf(`{"name":"of-%s","for":%[1]q,`+
			`"scopes":["add","pin"]}`, account), &made)
		var key api.S3Key
		p.postFor(inv.t, "/access/s3keys",
			fmt.Sprintf(`{"for":%q, "kind": "on-ipfs"}`, account), &key)
		inv.tokens[account], inv.keys[account] = made.Token, key
	}
	inv.must(p.send(http.MethodPut, "/access/accounts/anna",
		strings.NewReader(`{"max_pins":500,"max_bytes":900000000}`), ""))
	inv.must(p.post("/access/users", `{"name":"carl","password":"correct horse","scopes":["read"]}`))
	inv.must(p.RPC("config", "Import.UnixFSRawLeaves", "true", "json=true"))
	inv.addQueries("", "rpc config?arg=Import.UnixFSRawLeaves")
	for _, account := range []string{"anna", "bob"} {
		inv.addQueries(account, "rest /access/self", "rest /allocations", "rest /names", "rpc key/list",
			"rpc files/stat?arg=/", "psa /pins?"+anyStatus, "s3 /")
	}
}

func (inv *inventory) fillGatewayKeys() {
	p := inv.as("")
	inv.gatewayKey = newGatewayKey(inv.t, p, "shop")
	newGatewayKey(inv.t, p, "revoked")
	inv.must(p.Do(http.MethodDelete, "/access/gatewaykeys/revoked"))
	inv.addQueries("", "rest /access/gatewaykeys")
}

func (inv *inventory) fillPins() {
	admin, anna, bob := inv.as(""), inv.as("anna"), inv.as("bob")
	inv.large = admin.mustAdd(inv.t, testkit.RandomBytes(1500_000),
		"cid-version=1&chunker=size-100000")
	old := anna.mustAdd(inv.t, testkit.RandomBytes(300_000), "cid-version=0&raw-leaves=false")
	inv.must(bob.RPC("pin/add", old, "name=bob's name for it"))
	inv.must(admin.RPC("pin/add", old))
	leaf := anna.mustAdd(inv.t, []byte("kept only by a link in dag-cbor"), "pin=false")
	inv.must(anna.putDAG("pin=true", fmt.Sprintf(`{"to":{"/":%q},"n":1}`, leaf)))
	direct, err := admin.putDAG("", fmt.Sprintf(`{"absent":{"/":%q}}`, missingCIDOf("below")))
	inv.must(nil, err)
	inv.must(admin.RPC("pin/add", direct, "recursive=false"))
	inline := InlineCID("inline")
	inv.must(bob.RPC("pin/add", inline))
	expiring := admin.mustAdd(inv.t, []byte("expires"), "pin=false")
	inv.must(admin.Do(http.MethodPost, "/pins/"+expiring+"?expire-in=48h&name=brief&meta-k=v"))
	requested := bob.mustAdd(inv.t, []byte("a pinning request"), "pin=false")
	inv.must(bob.RequestPin(requested, "requested"))
	denied := admin.mustAdd(inv.t, []byte("denied"), "")
	inv.must(admin.post("/deny", `{"rule":"/ipfs/`+denied+`","status":451,"reason":"a court"}`))
	for _, cid := range []string{inv.large, old, leaf, inline, expiring, requested, denied} {
		inv.addQueries("", "gateway /ipfs/"+cid)
	}
}

// fillUploads uploads a visitor's file, which only its request keeps.
func (inv *inventory) fillUploads() {
	const meta = `{"owner":"a visitor"}`
	link, err := inv.as("bob").UploadLink(`{"meta":` + meta + `}`)
	inv.must(nil, err)
	made, err := inv.as("anna").UploadByLink(link, "cat.png", newImage(1000))
	inv.must(nil, err)
	inv.addQueries("bob", "gateway /ipfs/"+made.Pin.Cid, "psa /pins/"+made.RequestID,
		"psa /pins?"+anyStatus+"&meta="+url.QueryEscape(meta))
}

func (inv *inventory) fillFilesAndKeys() {
	for _, account := range []string{"", "anna", "bob"} {
		p := inv.as(account)
		inv.must(nil, p.WriteFile("/docs/large", testkit.RandomBytes(400_000)))
		inv.must(nil, p.WriteFile("/note", []byte("a note of "+account)))
		inv.addQueries(account, "rpc files/read?arg=/docs/large", "rpc files/read?arg=/note",
			"rpc files/ls?long=true&arg=/docs")

		name := "key-" + account
		answer, err := p.RPC("key/gen", name)
		inv.must(nil, err)
		var key struct{ ID string }
		inv.must(nil, json.Unmarshal([]byte(answer), &key))
		for _, text := range []string{"first", "second"} {
			cid := p.mustAdd(inv.t, []byte(text+" of "+name), "")
			inv.must(p.RPC("name/publish", cid, "key="+name, "allow-offline=true"))
		}
		inv.addQueries(account, "rpc name/resolve?arg="+key.ID, "gateway /ipns/"+key.ID)
	}
	inv.addQueries("", "sign key-")
}

func (inv *inventory) fillNames() {
	anna := inv.as("anna")
	publish := func(label, text, more string) {
		cid, err := anna.AddTree(map[string][]byte{"index.html": []byte(text)})
		inv.must(nil, err)
		inv.must(anna.post("/names/"+label, fmt.Sprintf(`{"cid":%q%s}`, cid, more)))
		inv.must(anna.RPC("pin/rm", cid)) // only the name keeps it
		inv.addQueries("", "gateway /ipfs/"+cid+"/")
	}
	publish("shop", "an earlier version", "")
	publish("shop", "the current version", `,"title":"Shop"`)
	publish("shop", "a preview", `,"preview":true`)
	publish("closed", "a name that is down", "")
	inv.must(anna.post("/names/closed", `{"gone":true}`))
	inv.must(anna.post("/lists/archive", `{"label":"shop"}`))
	inv.addQueries("anna", "rest /lists", "gateway /ipns/archive/pins.jsonl")
	for _, label := range []string{"shop", "closed"} {
		var name api.Name
		inv.must(nil, anna.get("/names/"+label, &name))
		inv.addQueries("anna", "rest /names/"+label+"/history", "gateway /ipns/"+name.IPNS+"/")
	}
}

// fillMirrors mirrors a file in several pieces. Only the mirror keeps it.
func (inv *inventory) fillMirrors() {
	anna := inv.as("anna")
	cid := anna.mustAdd(inv.t, testkit.RandomBytes(150_000), "chunker=size-50000")
	inv.must(anna.post("/mirrors", `{"name":"art","source":"`+cid+
		`","max":"1MB","part":"2/3","every":"1d"}`))
	Eventually(inv.t, time.Minute, func() error {
		var m api.Mirror
		if err := anna.get("/mirrors/art", &m); err != nil || m.State != api.MirrorComplete ||
			m.Held.Pieces < 3 {
			return fmt.Errorf("the mirror is %+v: %v", m, err)
		}
		return nil
	})
	inv.must(anna.RPC("pin/rm", cid))
	inv.addQueries("anna", "rest /mirrors", "gateway /ipfs/"+cid)
}

func (inv *inventory) fillBuckets() {
	const versioned = "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>"
	for account, kind := range map[string]string{"anna": api.OnIPFS, "bob": api.Private} {
		put := func(path string, body []byte, headers ...string) storedResponse {
			return inv.mustS3(account, "PUT /"+account+path, body, headers...)
		}
		put("", nil, "X-Amz-Bucket-Object-Lock-Enabled: true")
		inv.must(inv.as("").post("/buckets/"+account+"/kind", `{"kind":"`+kind+`"}`))
		put("?versioning", []byte(versioned))
		until := time.Now().Add(time.Hour).UTC().Format(time.RFC3339)
		for _, object := range [][]string{
			{"doc"}, {"doc", "X-Amz-Meta-Color: red", "X-Amz-Tagging: a=b"}, {"deleted"},
			{"held", "X-Amz-Object-Lock-Legal-Hold: ON"},
			{"locked", "X-Amz-Object-Lock-Mode: COMPLIANCE",
				"X-Amz-Object-Lock-Retain-Until-Date: " + until},
		} {
			made := put("/"+object[0], testkit.RandomBytes(100_000), object[1:]...)
			version := "s3 /" + account + "/" + object[0] + "?versionId=" +
				made.header.Get("X-Amz-Version-Id")
			inv.addQueries(account, version, version+"&tagging")
		}
		put("/empty", nil)
		put("/large", testkit.RandomBytes(1200_000))
		inv.mustS3(account, "DELETE /"+account+"/deleted", nil)
		begun := inv.mustS3(account, "POST /"+account+"/unfinished?uploads", nil)
		upload := "/unfinished?uploadId=" + regexp.MustCompile(`<UploadId>(.*?)<`).
			FindStringSubmatch(begun.body)[1]
		part := testkit.RandomBytes(200_000)
		etag := put(upload+"&partNumber=1", part).header.Get("ETag")
		inv.uploads = append(inv.uploads, unfinishedUpload{account, "/" + account + upload, etag, part})
		for _, path := range []string{"?versions", "?uploads", "?object-lock", "?versioning", "/large",
			"/empty", "/deleted", upload} {
			inv.addQueries(account, "s3 /"+account+path)
		}
		inv.addQueries("", "rest /buckets/"+account)
	}
	inv.addQueries("anna", "s3 /bob/doc") // stays refused
}

// unfinishedUpload is a multipart upload with one part.
type unfinishedUpload struct {
	account, path, etag string
	part                []byte
}

// finishUploads completes the multipart uploads, which is the only way to read their bytes.
func (inv *inventory) finishUploads() {
	for _, u := range inv.uploads {
		inv.mustS3(u.account, "POST "+u.path, fmt.Appendf(nil, "<CompleteMultipartUpload><Part>"+
			"<PartNumber>1</PartNumber><ETag>%s</ETag></Part></CompleteMultipartUpload>", u.etag))
		object, _, _ := strings.Cut(u.path, "?")
		if got := inv.mustS3(u.account, "GET "+object, nil); got.body != string(u.part) {
			inv.t.Errorf("%s has other bytes than its part", object)
		}
	}
}

func (inv *inventory) mustS3(account, request string, body []byte,
	headers ...string) storedResponse {
	inv.t.Helper()
	answer, err := inv.as(account).signedS3(inv.keys[account], request, body, headers...)
	if err != nil || answer.status >= http.StatusMultipleChoices {
		inv.t.Fatalf("%s: status %d, %v: %s", request, answer.status, err, answer.body)
	}
	return answer
}

// signedS3 sends a method and a path to the S3 API. Headers have the form "Name: value".
func (p *Peer) signedS3(key api.S3Key, request string, body []byte,
	headers ...string) (storedResponse, error) {
	method, path, _ := strings.Cut(request, " ")
	req, err := http.NewRequest(method, p.S3+path, bytes.NewReader(body))
	if err != nil {
		return storedResponse{}, err
	}
	const unsigned = "UNSIGNED-PAYLOAD"
	sum := md5.Sum(body)
	for _, header := range append(headers, "X-Amz-Content-Sha256: "+unsigned,
		"Content-MD5: "+base64.StdEncoding.EncodeToString(sum[:])) {
		name, value, _ := strings.Cut(header, ": ")
		req.Header.Set(name, value)
	}
	err = v4.NewSigner().SignHTTP(context.Background(), aws.Credentials{AccessKeyID: key.ID,
		SecretAccessKey: key.Secret}, req, unsigned, "s3", "us-east-1", time.Now())
	if err != nil {
		return storedResponse{}, err
	}
	return storedPeer{}.exchange(req)
}
