package itest

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/s3"

	"github.com/underlay/underlay/api"
)

// useAll checks everything that was written so far, and uses each feature through each store.
func (s *upgradeStory) useAll() {
	s.AwaitReady(s.Peers...)
	for _, p := range s.stores {
		Eventually(s.t, time.Minute, func() error { return p.knowsFreeSpace(3, 1) })
	}
	s.checkKept()
	for i, thing := range s.things {
		s.endThing(thing, s.robot[(i+1)%3], s.anna[(i+2)%3])
	}
	s.rounds++
	s.things = s.makeThings(s.robot, s.rounds)
	for i, p := range s.stores {
		label, next := fmt.Sprint(p.Name, "-", s.rounds), (i+1)%3
		s.useQuota(label, p, s.stores[next])
		s.usePrivateBucket(label, p, s.stores[next])
		s.useSharedName(label, s.robot[i], s.anna[next])
	}
}

func (s *upgradeStory) checkKept() {
	for _, check := range s.kept {
		for _, p := range s.stores {
			check(p)
		}
	}
}

// useQuota creates an account through one peer, and fills its quota through another. The content
// has two copies, and none on the edge.
func (s *upgradeStory) useQuota(label string, first, second *Peer) {
	_, token := first.makeLimited(s.t, fmt.Sprintf(`"max_bytes": %d`, len(label)))
	cid := s.add(second.As(token), []byte(label), "cid-version=1")
	s.kept = append(s.kept, func(p *Peer) {
		p.As(token).expectUsage(s.t, usage{1, uint64(len(label))})
		_, err := p.As(token).Add([]byte("more than "+label), "")
		if err == nil || !strings.Contains(err.Error(), "quota") {
			s.t.Errorf("more than the quota of %s through %s: %v", label, p.Name, err)
		}
		Eventually(s.t, time.Minute, func() error { return p.PinnedOn(cid, 2) })
		if slices.Contains(s.holdersOf(cid), s.edge.ID) {
			s.t.Errorf("the edge holds %s", label)
		}
	})
}

// usePrivateBucket creates a private bucket and a limited key through one peer, and writes through
// another.
func (s *upgradeStory) usePrivateBucket(label string, first, second *Peer) {
	ctx, owner := s.t.Context(), api.S3Key{}
	first.postFor(s.t, "/access/s3keys", `{"name": "`+label+`", "kind": "private"}`, &owner)
	s.must(s3Client(first.S3, owner).CreateBucket(ctx, &s3.CreateBucketInput{Bucket: &label}))
	var limited api.S3Key
	first.postFor(s.t, "/access/s3keys", `{"no_delete": true, "for": "`+owner.Account+`"}`, &limited)
	objects := map[string]string{"a": "secret of " + label}
	plain := s.putObject(s3Client(second.S3, limited), label, "a", objects["a"])
	s.kept = append(s.kept, func(p *Peer) {
		api := s3Client(p.S3, limited)
		_, err := api.DeleteObject(ctx, &s3.DeleteObjectInput{Bucket: &label, Key: new("a")})
		if err == nil || !strings.Contains(err.Error(), "AccessDenied") {
			s.t.Errorf("a deletion with the limited key of %s through %s: %v", label, p.Name, err)
		}
		expectObjects(s.t, api, &label, objects)
		if _, err := p.Allocation(plain); !isStatus(err, http.StatusNotFound) {
			s.t.Errorf("the plaintext of %s through %s: %v, want no pin", label, p.Name, err)
		}
	})
}

// useSharedName shares a name, and lets its editor publish. All gateways have each version at once.
func (s *upgradeStory) useSharedName(label string, owner, editor *Peer) {
	path := "/ipns/" + label + "/"
	s.changeName(owner, label, api.NameRequest{Cid: InlineCID("by the owner")})
	s.must(nil, s.allShow("by the owner", path))
	s.changeName(owner, label, api.NameRequest{Share: "anna"})
	s.changeName(editor, label, api.NameRequest{Cid: InlineCID("by the editor")})
	s.must(nil, s.allShow("by the editor", path))
	s.kept = append(s.kept, func(p *Peer) {
		name, err := p.Do(http.MethodGet, "/names/"+label)
		if err != nil || !strings.Contains(string(name), "anna") {
			s.t.Errorf("%s through %s lacks its editor: %s, %v", label, p.Name, name, err)
		}
		if got, err := p.Fetch(path); string(got) != "by the editor" {
			s.t.Errorf("%s through %s: %q, %v", label, p.Name, got, err)
		}
	})
}

// changeCopies gives a name more copies, and drains a store, through a member of the previous
// release.
func (s *upgradeStory) changeCopies(old *Peer) {
	name := fmt.Sprint("copies-", s.rounds)
	cid := s.storeWithoutPin(name)
	s.changeName(old, name, api.NameRequest{Cid: cid})
	s.must(old.post("/names/"+name, `{"copies": {"min": 3, "max": 3}}`))
	s.awaitCopies(3, kinds{name: cid})
	s.must(old.post("/names/"+name, `{"copies": {"min": 1, "max": 1}}`))
	var holders []string
	awaitHolders := func(ok func() bool) {
		Eventually(s.t, 2*time.Minute, func() error {
			if holders = s.holdersOf(cid); !ok() {
				return fmt.Errorf("%s has the holders %s", name, holders)
			}
			return nil
		})
	}
	awaitHolders(func() bool { return len(holders) == 1 })
	drained := holders[0]
	s.must(old.post("/peers/"+drained+"/drain", ""))
	awaitHolders(func() bool { return !slices.Contains(holders, drained) })
	s.must(old.Do(http.MethodDelete, "/peers/"+drained+"/drain"))
}
