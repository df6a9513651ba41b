package contract

import (
	"crypto/rand"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/client"
	"github.com/underlay/underlay/test/itest"
	"github.com/underlay/underlay/test/testkit"
)

// waitTimeout bounds the wait for background work. It is long enough for a loaded machine.
const waitTimeout = 30 * time.Second

// contentBytes is the size of the content of each resource.
const contentBytes = 10_000

// fixture has the state for checking one requirement, with two new tenants.
type fixture struct {
	*testing.T
	*cluster
	Subject
	ann, bob account
}

// item is a resource that a check has created.
type item struct {
	name    string
	content []byte
	cid     string // empty: this kind has no content
}

func newFixture(t *testing.T, c *cluster, s Subject) *fixture {
	tr := &fixture{T: t, cluster: c, Subject: s}
	tr.ann = tr.newAccount("ann")
	tr.bob = tr.newAccount("bob")
	return tr
}

// unique returns a name that begins with prefix, and that no other check has.
func unique(prefix string) string { return prefix + "-" + strings.ToLower(rand.Text()[:8]) }

func (t *fixture) newAccount(prefix string) account {
	t.Helper()
	name := unique(prefix)
	grant, err := t.admin().Grant(t.Context(), client.Tokens,
		api.GrantRequest{Name: name, Scopes: []string{"add", "pin"}, Files: new(true)})
	t.must("create a token", err)
	key, err := t.admin().CreateS3Key(t.Context(),
		api.S3KeyRequest{GrantRequest: api.GrantRequest{For: name, Kind: api.OnIPFS}})
	t.must("create an S3 key", err)
	return account{name: name, id: grant.Account, token: grant.Token, key: key}
}

// must ends the check if a step has failed.
func (t *fixture) must(step string, err error) {
	t.Helper()
	if err != nil {
		t.Fatalf("%s: %v", step, err)
	}
}

func (t *fixture) as(a account) *Caller { return t.caller(t.T, a) }

func (t *fixture) operator() account { return account{name: "the operator", token: adminToken} }

func (t *fixture) admin() *client.Client { return t.as(t.operator()).Client }

// newItem returns a resource with new content, which is not created yet.
func newItem(prefix string) item {
	return item{name: unique(prefix), content: testkit.RandomBytes(contentBytes)}
}

// create makes a resource with new content for an account.
func (t *fixture) create(a account, prefix string) item {
	t.Helper()
	return t.createItem(a, newItem(prefix))
}

// createItem makes a resource, and waits until all peers have its content.
func (t *fixture) createItem(a account, it item) item {
	t.Helper()
	var err error
	it.cid, err = t.Create(t.as(a), it.name, it.content)
	t.must("create "+it.name, err)
	if t.NoContent != (it.cid == "") {
		t.Fatalf("Create returns the CID %q, although Subject.NoContent is %t", it.cid, t.NoContent)
	}
	if it.cid != "" {
		t.eventually(func() error { return t.expectCopies(it, len(t.Peers)) })
	}
	return it
}

// createWithContent is create for a requirement that concerns only content.
func (t *fixture) createWithContent(a account, prefix string) item {
	t.Helper()
	if t.NoContent {
		t.Skipf("%s have no content", t.Kind)
	}
	return t.create(a, prefix)
}

func (t *fixture) delete(a account, it item) {
	t.Helper()
	t.must("delete "+it.name, t.Delete(t.as(a), it.name, it.cid))
}

func (t *fixture) eventually(f func() error) {
	t.Helper()
	itest.Eventually(t.T, waitTimeout, f)
}

// lists reports whether an account sees a resource.
func (t *fixture) lists(a account, it item) bool {
	t.Helper()
	names, err := t.List(t.as(a))
	t.must("list the "+t.Kind+" of "+a.name, err)
	return slices.Contains(names, it.name)
}

// expectOnly checks that an account sees exactly these resources.
func (t *fixture) expectOnly(a account, when string, items ...item) {
	t.Helper()
	got, err := t.List(t.as(a))
	t.must("list the "+t.Kind+" of "+a.name, err)
	var want []string
	for _, it := range items {
		want = append(want, it.name)
	}
	slices.Sort(got)
	slices.Sort(want)
	if !slices.Equal(got, want) {
		t.Fatalf("%s, %s sees the %s %q, want %q", when, a.name, t.Kind, got, want)
	}
}

// collect runs garbage collection on all peers. Each first drops the pins that are gone.
func (t *fixture) collect() {
	t.Helper()
	t.eventually(func() error {
		result, err := t.admin().CollectGarbage(t.Context(), false)
		if err != nil {
			return err
		}
		for id, peer := range result.PeerMap {
			if peer.Error != "" {
				return fmt.Errorf("collect garbage on %s: %s", id, peer.Error)
			}
		}
		return nil
	})
}

// expectCopies returns nil if exactly so many peers store the content of a resource.
func (t *fixture) expectCopies(it item, want int) error {
	c, err := cid.Decode(it.cid)
	if err != nil {
		return fmt.Errorf("the CID of %s: %w", it.name, err)
	}
	copies := 0
	for _, p := range t.Peers {
		blocks, err := p.NodeRPC("refs/local")
		if err != nil {
			return err
		}
		if strings.Contains(blocks, cid.NewCidV1(cid.Raw, c.Hash()).String()) {
			copies++
		}
	}
	if copies != want {
		return fmt.Errorf("%d peers store the content of %s, want %d", copies, it.name, want)
	}
	return nil
}

// expectRetained checks that the content of a resource survives garbage collection.
func (t *fixture) expectRetained(it item, when string) {
	t.Helper()
	if it.cid == "" {
		return
	}
	t.collect()
	if err := t.expectCopies(it, len(t.Peers)); err != nil {
		t.Fatalf("%s and a garbage collection: %v", when, err)
	}
}

// expectCollected checks that garbage collection removes the content of a resource.
func (t *fixture) expectCollected(it item, when string) {
	t.Helper()
	if it.cid == "" {
		return
	}
	t.eventually(func() error {
		t.collect()
		if err := t.expectCopies(it, 0); err != nil {
			return fmt.Errorf("%s and a garbage collection: %w", when, err)
		}
		return nil
	})
}

// deleteAndVerify deletes a resource, and checks that nothing of it remains.
func (t *fixture) deleteAndVerify(a account, it item) {
	t.Helper()
	t.delete(a, it)
	if t.lists(a, it) {
		t.Fatalf("%s still sees %s after deleting it", a.name, it.name)
	}
	t.expectCollected(it, "after the deletion of "+it.name)
}
