package main

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/feature/s3/buckets"
	"github.com/underlay/underlay/peer/pins"
	"github.com/underlay/underlay/peer/pins/backup"
	"github.com/underlay/underlay/proxy/access"
	"github.com/underlay/underlay/proxy/rpc"
	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/peertest"
)

// resourceUse is one way to read or change a resource. It succeeds for the operator.
type resourceUse struct {
	name string
	do   func(context.Context) error
}

// errOf returns only the error of a call.
func errOf[T any](_ T, err error) error { return err }

// Each use is tried without an owner first, and then by the operator. Later ones use the results of
// earlier ones.
func TestContextWithoutOwnerIsRefused(t *testing.T) {
	d := openDaemon(t)
	testkit.Eventually(t, time.Minute, "the peer is ready",
		func() bool { return d.peer.Ready() == nil })
	root, _ := peertest.AddTree(t, d.peer, "content")
	content := clusterapi.NewCid(root.Cid())
	for _, kind := range []struct {
		name string
		uses []resourceUse
	}{
		{"pins", usesOfPins(d, content)},
		{"requests", usesOfRequests(d, content)},
		{"names", usesOfNames(d, content)},
		{"buckets", usesOfBuckets(d)},
		{"files", usesOfFiles(d)},
		{"keys", usesOfKeys(d)},
		{"cluster", usesOfCluster(d)},
	} {
		for _, use := range kind.uses {
			t.Run(kind.name+"/"+use.name, func(t *testing.T) {
				if err := use.do(t.Context()); !errors.Is(err, authz.ErrNoOwner) {
					t.Errorf("without an owner: got %v, want ErrNoOwner", err)
				}
				if err := use.do(authz.AsOperator(t.Context())); err != nil {
					t.Errorf("as the operator: %v", err)
				}
			})
		}
	}
}

// Browsers send preflights without a credential, so no command may need an owner for them.
func TestPreflightsNeedNoOwner(t *testing.T) {
	d := openDaemon(t)
	for _, command := range rpc.Commands() {
		r := httptest.NewRequest(http.MethodOptions, access.CommandPath+command, nil)
		r.Header.Set("Origin", "http://localhost")
		r.Header.Set("Access-Control-Request-Method", http.MethodPost)
		w := httptest.NewRecorder()
		d.rpc.Clients.ServeHTTP(w, r)
		if w.Code != http.StatusNoContent {
			t.Errorf("%s: %d %s", command, w.Code, w.Body)
		}
	}
}

func usesOfPins(d *daemon, c clusterapi.Cid) []resourceUse {
	p := d.peer.Pinset()
	return []resourceUse{
		{"dry adoption", func(ctx context.Context) error {
			return errOf(p.Adopt(ctx, pins.Write{}, []clusterapi.Pin{clusterapi.PinCid(c)}, true))
		}},
		{"pin", func(ctx context.Context) error { return errOf(p.Pin(ctx, c, clusterapi.PinOptions{})) }},
		{"get", func(ctx context.Context) error { return errOf(p.PinGet(ctx, c)) }},
		{"list", func(ctx context.Context) error { return errOf(p.State(ctx)) }},
		{"claims", func(ctx context.Context) error { return errOf(p.Claims(ctx, c)) }},
		{"removals", func(ctx context.Context) error { return errOf(p.Removals(ctx, 1)) }},
		{"back up", func(ctx context.Context) error {
			return pins.EachSaved(ctx, d.peer.Replicated(), func(backup.Pin) error { return nil })
		}},
		{"unpin", func(ctx context.Context) error { return errOf(p.Unpin(ctx, c)) }},
		{"bulk", func(ctx context.Context) error {
			return p.ChangePins(ctx, []pins.Change{{Op: pinset.PinOp(clusterapi.PinCid(c))}})[0]
		}},
		{"unpin own", func(ctx context.Context) error { return errOf(p.UnpinOwn(ctx, c)) }},
	}
}

func usesOfRequests(d *daemon, c clusterapi.Cid) []resourceUse {
	var made string // the path of the request
	send := func(ctx context.Context, method, path, body string) error {
		r := httptest.NewRequestWithContext(ctx, method, path, strings.NewReader(body))
		w := httptest.NewRecorder()
		d.pinning.Handler().ServeHTTP(w, r)
		answer := w.Body.String()
		switch {
		case w.Code == http.StatusInternalServerError &&
			strings.Contains(answer, authz.ErrNoOwner.Error()):
			return authz.ErrNoOwner
		case w.Code >= http.StatusMultipleChoices:
			return errors.New(answer)
		}
		if _, rest, found := strings.Cut(answer, `"requestid":"`); found {
			id, _, _ := strings.Cut(rest, `"`)
			made = "/pins/" + id
		}
		return nil
	}
	pin := `{"cid":"` + c.String() + `"}`
	return []resourceUse{
		{"list none", func(ctx context.Context) error { return send(ctx, "GET", "/pins", "") }},
		{"create", func(ctx context.Context) error { return send(ctx, "POST", "/pins", pin) }},
		{"get", func(ctx context.Context) error { return send(ctx, "GET", made, "") }},
		{"replace", func(ctx context.Context) error { return send(ctx, "POST", made, pin) }},
		{"remove", func(ctx context.Context) error { return send(ctx, "DELETE", made, "") }},
	}
}

func usesOfNames(d *daemon, c clusterapi.Cid) []resourceUse {
	s := d.sites
	return []resourceUse{
		{"publish", func(ctx context.Context) error {
			return errOf(s.Change(ctx, "site", api.NameRequest{Cid: c.String()}))
		}},
		{"get", func(ctx context.Context) error { return errOf(s.Get(ctx, "site")) }},
		{"list", func(ctx context.Context) error { return errOf(s.List(ctx)) }},
		{"history", func(ctx context.Context) error { return errOf(s.History(ctx, "", 1)) }},
		{"remove", func(ctx context.Context) error { return s.Remove(ctx, "site") }},
	}
}

func usesOfBuckets(d *daemon) []resourceUse {
	s := d.s3.Buckets()
	var b *buckets.Bucket
	return []resourceUse{
		{"create", func(ctx context.Context) error { return s.Create(ctx, "box", buckets.Settings{}) }},
		{"list", func(ctx context.Context) error { return errOf(s.List(ctx)) }},
		{"open", func(ctx context.Context) (err error) {
			b, err = s.OwnBucket(ctx, "box")
			return err
		}},
		{"put", func(ctx context.Context) error {
			content := buckets.FromReader(strings.NewReader("text"))
			return errOf(b.Put(ctx, buckets.Object{Key: "key"}, content, nil))
		}},
		{"delete", func(ctx context.Context) error {
			deletion := &buckets.Deletion{Key: "key"}
			return b.Delete(ctx, deletion)
		}},
		{"remove", func(ctx context.Context) error { return b.Remove(ctx) }},
	}
}

func usesOfFiles(d *daemon) []resourceUse {
	f := d.peer.Files()
	return []resourceUse{
		{"sync", f.Sync},
		{"read", func(ctx context.Context) error {
			_, release, err := f.Read(ctx, false)
			if err != nil {
				return err
			}
			release()
			return nil
		}},
		{"change", func(ctx context.Context) error {
			root, end, err := f.Begin(ctx)
			if err != nil {
				return err
			}
			_, err = root.GetDirectory().Mkdir("folder")
			commit := end()
			return errors.Join(err, commit(ctx))
		}},
		{"upload", func(ctx context.Context) error {
			_, commit, err := f.Join(ctx)
			if err != nil {
				return err
			}
			return commit(ctx)
		}},
	}
}

func usesOfKeys(d *daemon) []resourceUse {
	open := func(ctx context.Context) error {
		_, _, err := d.peer.Keys(ctx, false)
		return err
	}
	return []resourceUse{{"generate self", open}, {"read", open}}
}

func usesOfCluster(d *daemon) []resourceUse {
	p := d.peer
	uses := []resourceUse{
		{"events", func(ctx context.Context) error {
			return p.Events().EventsBefore(ctx, time.Now(), func(api.Event) bool { return false })
		}},
		{"audit log", func(ctx context.Context) error {
			return errOf(p.Audit().Entries(ctx, api.AuditQuery{Limit: 1}))
		}},
		{"deny", func(ctx context.Context) error {
			return errOf(d.denylist.Add(ctx, api.DenyRule{Rule: "/ipns/example.org"}))
		}},
		{"add a member", func(ctx context.Context) error { return p.Replicated().AddPeer(ctx, p.ID()) }},
	}
	for _, r := range p.Pinset().Resources.All() {
		uses = append(uses, resourceUse{"hand over " + r.Kind().Name, func(ctx context.Context) error {
			return errOf(r.HandOver(ctx, "user ann", authz.Owner{Name: "user bob"}))
		}})
	}
	return uses
}
