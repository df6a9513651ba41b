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
	admin.postFor(t, "/access/s3keys", fmt.Sprintf(`{"for": %q}`, name), &key)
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

func (a claimant) rest(method, query string) action {
	return func(c *sharedContent) error {
		_, err := a.Do(method, "/pins/"+c.cid+query)
		return err
	}
}

func (a claimant) rpc(command string) action {
	return func(c *sharedContent) error {
		_, err := a.RPC(command, c.cid)
		return err
	}
}

func (a claimant) update(c *sharedContent) error {
	_, err := a.RPC("pin/update", a.mustAdd(a.t, []byte("before "+c.name), ""), c.cid)
	return err
}

// updateFrom pins other content with the options of the caller's claim, which has two copies.
func (a claimant) updateFrom(c *sharedContent) error {
	byRPC := a.mustAdd(a.t, []byte("by RPC after "+c.name), "pin=false")
	if _, err := a.RPC("pin/update", c.cid, byRPC, "unpin=false"); err != nil {
		return err
	}
	byREST := &sharedContent{cid: InlineCID(c.name)}
	if err := a.rest(http.MethodPost, "?pin-update="+c.cid)(byREST); err != nil {
		return err
	}
	for _, cid := range []string{byRPC, byREST.cid} {
		pin, err := a.Allocation(cid)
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

func (a claimant) pinInBulk(c *sharedContent) error {
	lines := 0
	return a.PinMany(func() (string, bool) {
		lines++
		return fmt.Sprintf(`{"cid": %q}`, c.cid), lines == 1
	})
}

func (a claimant) add(c *sharedContent) error {
	_, err := a.Add([]byte(c.name), "cid-version=1")
	return err
}

func (a claimant) addByREST(c *sharedContent) error {
	return a.restAdd("cid-version=1", []byte(c.name))
}

func (a claimant) requestPin(c *sharedContent) error {
	made, err := a.RequestPin(c.cid, c.name)
	if err != nil {
		return err
	}
	c.request = made.RequestID
	Eventually(a.t, time.Minute, func() error {
		found, err := a.PinRequest(c.request)
		if err == nil && found.Status != "pinned" {
			return fmt.Errorf("the request for %s is %s", c.name, found.Status)
		}
		return err
	})
	return nil
}

func (a claimant) deleteRequest(c *sharedContent) error { return a.DeleteRequest(c.request) }

func (a claimant) publish(c *sharedContent) error {
	_, err := a.post("/names/"+c.name, fmt.Sprintf(`{"cid": %q}`, c.cid))
	return err
}

func (a claimant) removeName(c *sharedContent) error {
	_, err := a.Do(http.MethodDelete, "/names/"+c.name)
	return err
}

func (a claimant) put(c *sharedContent) error {
	_, err := a.s3.PutObject(a.t.Context(), &s3.PutObjectInput{Bucket: new("bob"), Key: &c.name,
		Body: strings.NewReader(c.name)})
	return err
}

func (a claimant) copyObject(c *sharedContent) error {
	_, err := a.s3.CopyObject(a.t.Context(), &s3.CopyObjectInput{Bucket: new("bob"),
		Key: new(c.name + "-copy"), CopySource: new("bob/" + c.name)})
	return err
}

func (a claimant) deleteObject(c *sharedContent) error {
	_, err := a.s3.DeleteObject(a.t.Context(), &s3.DeleteObjectInput{Bucket: new("bob"), Key: &c.name})
	return err
}

func (a claimant) putInParts(c *sharedContent) error {
	return putMultipart(a.t.Context(), a.s3, "bob", c.name)
}

// claimChange is a change of claims while a peer is down, with its preparation while all are up.
type claimChange struct {
	before []action
	change action
}

func (a claimant) changes() map[string]claimChange {
	pin, unpin := a.rest(http.MethodPost, ""), a.rest(http.MethodDelete, "")
	everywhere := a.rest(http.MethodPost, "?replication=-1")
	three := a.rest(http.MethodPost, "?replication=3")
	return map[string]claimChange{
		"pin":              {change: pin},
		"pin-one-copy":     {change: a.rest(http.MethodPost, "?replication=1")},
		"pin-rpc":          {change: a.rpc("pin/add")},
		"pin-bulk":         {change: a.pinInBulk},
		"pin-update":       {change: a.update},
		"add":              {change: a.add},
		"add-rest":         {change: a.addByREST},
		"request":          {change: a.requestPin},
		"publish":          {change: a.publish},
		"put":              {change: a.put},
		"multipart":        {change: a.putInParts},
		"update-from":      {[]action{pin}, a.updateFrom},
		"copy":             {[]action{a.put}, a.copyObject},
		"delete":           {[]action{a.put}, a.deleteObject},
		"delete-one":       {[]action{a.put, a.copyObject}, a.deleteObject},
		"delete-request":   {[]action{a.requestPin}, a.deleteRequest},
		"remove-name":      {[]action{a.publish}, a.removeName},
		"unpin":            {[]action{pin}, unpin},
		"unpin-rpc":        {[]action{pin}, a.rpc("pin/rm")},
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
