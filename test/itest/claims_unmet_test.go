package itest

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/s3"

	"github.com/underlay/underlay/api"
)

// claimant makes the requests of an account through one peer.
type claimant struct {
	*Peer
	t  *testing.T
	s3 *s3.Client
}

// sharedContent is content that two accounts use.
type sharedContent struct {
	name, cid string // the name is also its text
	request   string // the ID of a pinning request for it
}

func newClaimant(t *testing.T, admin *Peer, name string) claimant {
	t.Helper()
	_, token, err := admin.MakeToken(name, `"add", "pin"`)
	if err != nil {
		t.Fatal(err)
	}
	var key api.S3Key
	admin.postFor(t, "/access/s3keys", fmt.Sprintf(`{"for": %q, "kind": "on-ipfs"}`, name), &key)
	p := *admin
	p.http = newClient()
	p.http.Transport = bearerTransport{p.http.Transport, token}
	client := s3Client(p.S3, key)
	if _, err := client.CreateBucket(t.Context(), &s3.CreateBucketInput{Bucket: &name}); err != nil {
		t.Fatal(err)
	}
	return claimant{&p, t, client}
}

// An action changes an account's claims on content.
type action = func(*sharedContent) error

func (cl claimant) rest(method, query string) action {
	return func(c *sharedContent) error {
		_, err := cl.Do(method, "/pins/"+c.cid+query)
		return err
	}
}

func (cl claimant) rpc(command string) action {
	return func(c *sharedContent) error {
		_, err := cl.RPC(command, c.cid)
		return err
	}
}

func (cl claimant) update(c *sharedContent) error {
	_, err := cl.RPC("pin/update", cl.mustAdd(cl.t, []byte("before "+c.name), ""), c.cid)
	return err
}

// updateFrom pins other content with the options of the caller's claim, which has two copies.
func (cl claimant) updateFrom(c *sharedContent) error {
	byRPC := cl.mustAdd(cl.t, []byte("by RPC after "+c.name), "pin=false")
	if _, err := cl.RPC("pin/update", c.cid, byRPC, "unpin=false"); err != nil {
		return err
	}
	byREST := &sharedContent{cid: InlineCID(c.name)}
	if err := cl.rest(http.MethodPost, "?pin-update="+c.cid)(byREST); err != nil {
		return err
	}
	for _, cid := range []string{byRPC, byREST.cid} {
		pin, err := cl.Allocation(cid)
		if err != nil {
			return err
		}
		if pin.ReplicationFactorMin != 2 || len(pin.Allocations) < 2 {
			return fmt.Errorf("the new pin wants %d copies and has %d holders, want 2",
				pin.ReplicationFactorMin, len(pin.Allocations))
		}
	}
	return nil
}

func (cl claimant) pinInBulk(c *sharedContent) error {
	lines := 0
	return cl.PinMany(func() (string, bool) {
		lines++
		return fmt.Sprintf(`{"cid": %q}`, c.cid), lines == 1
	})
}

func (cl claimant) add(c *sharedContent) error {
	_, err := cl.Add([]byte(c.name), "cid-version=1")
	return err
}

func (cl claimant) addByREST(c *sharedContent) error {
	return cl.restAdd("cid-version=1", []byte(c.name))
}

func (cl claimant) requestPin(c *sharedContent) error {
	made, err := cl.RequestPin(c.cid, c.name)
	if err != nil {
		return err
	}
	c.request = made.RequestID
	Eventually(cl.t, time.Minute, func() error {
		found, err := cl.PinRequest(c.request)
		if err == nil && found.Status != "pinned" {
			return fmt.Errorf("the request for %s is %s", c.name, found.Status)
		}
		return err
	})
	return nil
}

func (cl claimant) deleteRequest(c *sharedContent) error { return cl.DeleteRequest(c.request) }

func (cl claimant) publish(c *sharedContent) error {
	_, err := cl.post("/names/"+c.name, fmt.Sprintf(`{"cid": %q}`, c.cid))
	return err
}

func (cl claimant) removeName(c *sharedContent) error {
	_, err := cl.Do(http.MethodDelete, "/names/"+c.name)
	return err
}

func (cl claimant) put(c *sharedContent) error {
	_, err := cl.s3.PutObject(cl.t.Context(), &s3.PutObjectInput{Bucket: new("bob"), Key: &c.name,
		Body: strings.NewReader(c.name)})
	return err
}

func (cl claimant) copyObject(c *sharedContent) error {
	_, err := cl.s3.CopyObject(cl.t.Context(), &s3.CopyObjectInput{Bucket: new("bob"),
		Key: new(c.name + "-copy"), CopySource: new("bob/" + c.name)})
	return err
}

func (cl claimant) deleteObject(c *sharedContent) error {
	_, err := cl.s3.DeleteObject(cl.t.Context(), &s3.DeleteObjectInput{Bucket: new("bob"),
		Key: &c.name})
	return err
}

func (cl claimant) putInParts(c *sharedContent) error {
	return putMultipart(cl.t.Context(), cl.s3, "bob", c.name)
}

// claimChange is a change of claims while a peer is down, with its preparation while all are up.
type claimChange struct {
	before []action
	change action
}

func (cl claimant) changes() map[string]claimChange {
	pin, unpin := cl.rest(http.MethodPost, ""), cl.rest(http.MethodDelete, "")
	everywhere := cl.rest(http.MethodPost, "?replication=-1")
	three := cl.rest(http.MethodPost, "?replication=3")
	return map[string]claimChange{
		"pin":              {change: pin},
		"pin-one-copy":     {change: cl.rest(http.MethodPost, "?replication=1")},
		"pin-rpc":          {change: cl.rpc("pin/add")},
		"pin-bulk":         {change: cl.pinInBulk},
		"pin-update":       {change: cl.update},
		"add":              {change: cl.add},
		"add-rest":         {change: cl.addByREST},
		"request":          {change: cl.requestPin},
		"publish":          {change: cl.publish},
		"put":              {change: cl.put},
		"multipart":        {change: cl.putInParts},
		"update-from":      {[]action{pin}, cl.updateFrom},
		"copy":             {[]action{cl.put}, cl.copyObject},
		"delete":           {[]action{cl.put}, cl.deleteObject},
		"delete-one":       {[]action{cl.put, cl.copyObject}, cl.deleteObject},
		"delete-request":   {[]action{cl.requestPin}, cl.deleteRequest},
		"remove-name":      {[]action{cl.publish}, cl.removeName},
		"unpin":            {[]action{pin}, unpin},
		"unpin-rpc":        {[]action{pin}, cl.rpc("pin/rm")},
		"unpin-everywhere": {[]action{everywhere}, unpin},
		"lower":            {[]action{three}, pin},
		"lower-everywhere": {[]action{everywhere}, three},
	}
}

// keepsCopies returns an error unless a pin has so many holders, or -1 for every peer.
func (p *Peer) keepsCopies(cid string, copies int) error {
	pin, err := p.Allocation(cid)
	if err != nil {
		return err
	}
	if pin.ReplicationFactorMin != copies || len(pin.Allocations) != max(copies, 0) {
		return fmt.Errorf("the pin wants %d copies and has %d holders, want %d",
			pin.ReplicationFactorMin, len(pin.Allocations), copies)
	}
	return nil
}

// While a peer is down, Ann's claims cannot be met. Bob's changes of the same content need only his
// own two copies, and Ann keeps her holders.
func TestStricterClaimsOfOthers(t *testing.T) {
	t.Parallel()
	c := startWithAdmin(t, "access: {tenants: true}\n"+
		"cluster: {replication_min: 2, replication_max: 2, ack_replicas: 3}\n")
	admin, down := c.Peers[0], c.Peers[2]
	Eventually(t, time.Minute, func() error { return admin.knowsFreeSpace(3, 0) })
	ann, bob := newClaimant(t, admin, "ann"), newClaimant(t, admin, "bob")
	type row struct {
		sharedContent
		copies int // of Ann's claim
		change action
	}
	var rows []*row
	for kind, copies := range map[string]int{"three": 3, "all": -1} {
		for name, change := range bob.changes() {
			r := &row{sharedContent{name: name + "-" + kind}, copies, change.change}
			r.cid = admin.mustAdd(t, []byte(r.name), "cid-version=1&pin=false")
			hers := ann.rest(http.MethodPost, fmt.Sprint("?replication=", copies))
			for _, prepare := range slices.Concat([]action{hers}, change.before) {
				c.must(nil, prepare(&r.sharedContent))
			}
			rows = append(rows, r)
		}
	}
	c.Stop(down)
	c.AwaitReady(c.running()...)
	Eventually(t, time.Minute, func() error { // a claim of his own still needs its peers
		unmet := &sharedContent{cid: InlineCID(time.Now().String())}
		err := bob.rest(http.MethodPost, "?replication=3")(unmet)
		if !isStatus(err, http.StatusServiceUnavailable) {
			return fmt.Errorf("three copies on two peers: got %v, want status 503", err)
		}
		return nil
	})
	for _, r := range rows {
		err := r.change(&r.sharedContent)
		if err := errors.Join(err, admin.keepsCopies(r.cid, r.copies)); err != nil {
			t.Errorf("%s: %v", r.name, err)
		}
	}
	c.must(admin.post("/access/accounts/bob/give", `{"to": "ann"}`))
	for _, r := range rows {
		if err := admin.keepsCopies(r.cid, r.copies); err != nil {
			t.Errorf("%s, after the hand-over: %v", r.name, err)
		}
	}
}
