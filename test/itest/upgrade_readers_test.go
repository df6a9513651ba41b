package itest

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/test/testkit"
)

// This file has the content that the previous release stores with its defaults. No default of this
// release may change its readers, or stop its applications.

// storeWithOldDefaults must be called while all stores run the previous release.
func (s *upgradeStory) storeWithOldDefaults() {
	s.AwaitReady(s.stores...)
	for _, p := range s.stores {
		Eventually(s.t, time.Minute, func() error { return p.knowsFreeSpace(3, 0) })
	}
	s.inherited = []func(*Peer){s.oldToken(), s.oldPrivateFile(), s.oldBuckets(), s.oldWebsites()}
	s.checkInherited()
}

// checkInherited checks the content of storeWithOldDefaults through each store.
func (s *upgradeStory) checkInherited() {
	for _, check := range s.inherited {
		for _, p := range s.stores {
			check(p)
		}
	}
}

// through returns the one of peers, which are s.robot or s.anna, that reaches the store p.
func (s *upgradeStory) through(peers []*Peer, p *Peer) *Peer {
	return peers[slices.Index(s.stores, p)]
}

// oldToken checks that a token of the previous release changes the shared files and self.
func (s *upgradeStory) oldToken() func(*Peer) {
	writes := 0
	return func(p *Peer) {
		writes++
		robot, text := s.through(s.robot, p), fmt.Sprint("write ", writes)
		s.must(nil, robot.WriteFile("/of-the-robot", []byte(text)))
		s.must(nil, publishSelf(robot, text, "offline=true"))
	}
}

// expectNewTokenRestricted creates a token through an upgraded store. The other store accepts it,
// and the upgraded one refuses its changes of the files, whichever release leads.
func (s *upgradeStory) expectNewTokenRestricted(upgraded, other *Peer) {
	token := mustToken(s.t, upgraded, `"add", "pin"`)
	s.must(other.As(token).ReadFile("/of-the-robot"))
	_, err := upgraded.As(token).RPC("files/rm", "/of-the-robot")
	expectNeedsFiles(s.t, "files/rm with a new token", err)
}

// oldPrivateFile stores a file of a user for "Only me".
func (s *upgradeStory) oldPrivateFile() func(*Peer) {
	s.must(nil, uploadFor(s.anna[0], "me", "of anna"))
	files := privateFilesOf(s.t, s.anna[0])
	return func(p *Peer) {
		if got, err := readLetter(s.through(s.anna, p), files); got != "of anna" {
			s.t.Errorf("anna's file through %s: %q, %v", p.Name, got, err)
		}
		if _, err := readLetter(s.through(s.robot, p), files); !isStatus(err, http.StatusNotFound) {
			s.t.Errorf("anna's file for the robot through %s: %v, want 404", p.Name, err)
		}
	}
}

// oldBuckets creates a bucket without choosing its kind, and a private one. The first and the
// latest object of each must have the readers of that kind.
func (s *upgradeStory) oldBuckets() func(*Peer) {
	const public, private = "old-public", "old-private"
	keys := make(map[string]api.S3Key)
	for bucket, more := range map[string]string{public: "", private: `, "kind": "private"`} {
		var key api.S3Key
		s.stores[0].postFor(s.t, "/access/s3keys", fmt.Sprintf(`{"for": %q%s}`, bucket, more), &key)
		client := s3Client(s.stores[0].S3, key)
		s.must(client.CreateBucket(s.t.Context(), &s3.CreateBucketInput{Bucket: &bucket}))
		s.putObject(client, bucket, "first", "first of "+bucket)
		keys[bucket] = key
	}
	writes := 0
	return func(p *Peer) {
		writes++
		for bucket, key := range keys {
			client := s3Client(p.S3, key)
			objects := map[string]string{"first": "first of " + bucket,
				"latest": fmt.Sprint("write ", writes, " to ", bucket)}
			s.putObject(client, bucket, "latest", objects["latest"])
			expectObjects(s.t, client, &bucket, objects)
			for name, text := range objects {
				s.expectReaders(p, bucket+"/"+name, text, bucket == public)
			}
		}
	}
}

// expectReaders checks that the gateway serves the text of a public object, and that the cluster
// has no pin with that of a private one. S3 serves neither without a key.
func (s *upgradeStory) expectReaders(p *Peer, object, text string, public bool) {
	cid, stranger := testkit.BlockCID(text), p.As("")
	if _, err := stranger.Do(http.MethodGet, p.S3+"/"+object); !isStatus(err, http.StatusForbidden) {
		s.t.Errorf("%s without a key through %s: %v, want 403", object, p.Name, err)
	}
	if !public {
		if _, err := p.Allocation(cid); !isStatus(err, http.StatusNotFound) {
			s.t.Errorf("the plaintext of %s through %s: %v, want no pin", object, p.Name, err)
		}
	} else if got, err := stranger.Fetch("/ipfs/" + cid); string(got) != text {
		s.t.Errorf("%s at the gateway of %s: %q, %v", object, p.Name, got, err)
	}
}

// oldWebsites publishes a folder and a bucket. Their pages must keep the gateway's origin.
func (s *upgradeStory) oldWebsites() func(*Peer) {
	const page = "<!DOCTYPE html><script>localStorage.visited = true</script>"
	first, bucket := s.stores[0], "old-website"
	s.must(nil, first.WriteFile("/old-site/index.html", []byte(page)))
	folder := first.mustField(s.t, "Hash", "files/stat", "/old-site")
	s.changeName(s.robot[0], "old-site", api.NameRequest{Cid: folder})

	client := s3Client(first.S3, s.key)
	s.must(client.CreateBucket(s.t.Context(), &s3.CreateBucketInput{Bucket: &bucket}))
	s.putObject(client, bucket, "index.html", page)
	s.must(client.PutBucketWebsite(s.t.Context(), &s3.PutBucketWebsiteInput{Bucket: &bucket,
		WebsiteConfiguration: &types.WebsiteConfiguration{
			IndexDocument: &types.IndexDocument{Suffix: new("index.html")}}}))
	Eventually(s.t, time.Minute, func() error { return s.allShow(page, "/ipns/old-website/") })

	return func(p *Peer) {
		for _, path := range []string{"/ipns/old-site/", "/ipns/old-website/", "/ipfs/" + folder + "/"} {
			resp, err := p.As("").http.Get(p.Gateway + path)
			s.must(nil, err)
			got, err := ReadResponse(resp)
			policy := strings.Join(resp.Header.Values("Content-Security-Policy"), ", ")
			if string(got) != page || strings.Contains(policy, "sandbox") {
				s.t.Errorf("%s through %s: %q with the policy %q, %v", path, p.Name, got, policy, err)
			}
		}
	}
}
