package itest

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/s3"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/test/releases"
	"github.com/underlay/underlay/test/testkit"
)

// cidStory is a cluster with a user, who has the folder "site" and a bucket.
type cidStory struct {
	*Cluster
	user  *commandLine
	key   api.S3Key
	names int
}

// newCIDStory fills the site and the bucket. The site has a sharded folder, and one that is sharded
// only by the size of its block.
func newCIDStory(t *testing.T, c *Cluster) *cidStory {
	s := &cidStory{Cluster: c, user: c.shell()}
	tree := map[string]string{"site/index.html": "page", "site/none": "", "other/f": "other",
		"site/large": strings.Repeat("large", 300_000)}
	for i := range 920 {
		tree[fmt.Sprintf("site/wide/%0255d", i)] = "x"
		if i < 890 {
			tree[fmt.Sprintf("site/near/%0255d", i)] = "x"
		}
	}
	testkit.WriteTree(t, s.user.dir, tree)
	c.must(nil, os.Mkdir(filepath.Join(s.user.dir, "site/empty"), 0o700))
	c.must(nil, os.Symlink("f", filepath.Join(s.user.dir, "other/link")))
	c.Peers[0].postFor(t, "/access/s3keys", `{"name": "cids", "kind": "on-ipfs"}`, &s.key)
	buckets := s3Client(c.Peers[0].S3, s.key)
	c.must(buckets.CreateBucket(t.Context(), &s3.CreateBucketInput{Bucket: new("cids")}))
	for i := range 3 {
		c.putObject(buckets, "cids", fmt.Sprintf("in/%0100d", i), "small")
	}
	return s
}

// on runs a command on a peer, and returns its output.
func (s *cidStory) on(p *Peer, command string) string {
	s.t.Helper()
	return strings.TrimSpace(s.user.must(append(strings.Fields(command), "--api", p.API)...))
}

// publish publishes the site under a name, and returns its CID.
func (s *cidStory) publish(p *Peer, name string, flags ...string) string {
	s.t.Helper()
	return s.user.publishName(append(flags, "--api", p.API, "--name", name, "site")...).Current().Cid
}

// addInConsole uploads a file in the console, and returns its CID. It leaves no pin.
func (s *cidStory) addInConsole(p *Peer, content string) string {
	s.t.Helper()
	before, err := p.Allocations()
	s.must(nil, err)
	s.must(nil, spillRig{tight: p, name: "file"}.postForm(p.API+"/ui/add", nil, []byte(content)))
	after, err := p.Allocations()
	s.must(nil, err)
	for cid := range after {
		if _, had := before[cid]; !had {
			s.on(p, "pin rm "+cid)
			return cid
		}
	}
	s.t.Fatal("the console has pinned nothing")
	return ""
}

// ownWays returns the CIDs that our own ways in give through a peer.
func (s *cidStory) ownWays(p *Peer) map[string]string {
	s.t.Helper()
	s.names++
	large := strings.Repeat("large", 300_000)
	s.putObject(s3Client(p.S3, s.key), "cids", "large", large)
	return map[string]string{
		"add":     s.on(p, "add -q site"),
		"wrapped": s.on(p, "add -q --cid-version=1 -w site/large other"),
		"publish": s.publish(p, fmt.Sprint("site-", s.names)),
		"S3":      s.on(p, "s3 snapshot -q cids"),
		"console": s.addInConsole(p, large+"!"),
	}
}

// Our own ways in give the CIDs of the previous release without Import.*, whatever those settings
// are. Folders that were built by those settings stay readable, and can be changed.
func TestOwnCIDsIgnoreImportSettings(t *testing.T) {
	t.Parallel()
	s := newCIDStory(t, StartRelease(t, releases.Previous, "--peers", "1"))
	p := s.Peers[0]
	want := s.ownWays(p)
	tree := make(map[string][]byte)
	for i := range 20 {
		tree[fmt.Sprintf("wide/%0255d", i)] = []byte("x")
	}
	plain, err := p.AddTree(tree)
	s.must(nil, err)
	s.must(p.RPC("config", "Import", `{"UnixFSHAMTDirectorySizeThreshold":"200B",`+
		`"UnixFSHAMTDirectoryMaxFanout":8,"UnixFSHAMTDirectorySizeEstimation":"block",`+
		`"UnixFSPBNodeFieldOrder":"data-first","CidVersion":1,"UnixFSFileMaxLinks":2}`, "json=true"))

	s.switchTo(p, "")
	if got := s.ownWays(p); !maps.Equal(got, want) {
		t.Errorf("got the CIDs %v, want %v", got, want)
	}
	unusual, err := p.AddTree(tree)
	if err != nil || unusual == plain {
		t.Fatalf("kubo's add has not followed the settings: %s, %v", unusual, err)
	}
	s.must(p.RPC("files/cp", "/ipfs/"+unusual, "/unusual"))

	s.must(p.RPC("config", "Import", "{}", "json=true"))
	s.must(nil, p.WriteFile("/unusual/wide/new", []byte("x")))
	for _, name := range []string{"new", fmt.Sprintf("%0255d", 7)} {
		if got, err := p.ReadFile("/unusual/wide/" + name); got != "x" {
			t.Errorf("read %.10s in the files: %q, %v", name, got, err)
		}
	}
	s.must(p.RPC("files/rm", "/unusual", "recursive=true"))
	for _, root := range []string{unusual, want["publish"]} {
		s.must(p.Fetch(fmt.Sprintf("/ipfs/%s/wide/%0255d", root, 7)))
	}
}

// With a profile, add and publish give the CIDs of kubo's add under that profile.
func TestCIDProfiles(t *testing.T) {
	t.Parallel()
	s := newCIDStory(t, Start(t, "--peers", "1"))
	p := s.Peers[0]
	kubo := func(args ...string) string {
		last := len(args) - 1
		args[last] = filepath.Join(s.user.dir, args[last])
		return strings.TrimSpace(IPFS(t, append([]string{"--api", Multiaddr(p.API), "add", "-Qr",
			"--pin=false"}, args...)...))
	}
	for _, profile := range []string{api.CIDProfile2025, api.CIDProfile2015} {
		flag := "--cid-profile=" + profile
		s.must(p.RPC("config/profile/apply", profile))
		expect := func(what, got, want string) {
			if got != want {
				t.Errorf("%s, %s: got %s, want %s", profile, what, got, want)
			}
		}
		site := kubo("site")
		expect("add", s.on(p, "add -q site other "+flag), site+"\n"+kubo("other"))
		expect("wrapped", s.on(p, "add -q -w site/large "+flag), kubo("-w", "site/large"))
		expect("publish", s.publish(p, profile, flag), site)
		testkit.WriteTree(t, s.user.dir, map[string]string{"site/large": strings.Repeat(profile, 90_000)})
		out := s.user.run("", "publish", flag, "--api", p.API, "--name", profile, "--json", "site")
		if !strings.Contains(out.stdout, kubo("site")) || strings.Contains(out.stderr, "all files") {
			t.Errorf("%s, publish the changes: %+v", profile, out)
		}
	}
	apart := s.on(p, "add -q site/large") + "\n" + s.on(p, "add -q other")
	if together := s.on(p, "add -q site/large other"); together != apart {
		t.Errorf("a file and a folder have the CIDs %q together, and %q apart", together, apart)
	}
	for command, says := range map[string]string{
		"add --cid-profile=v2 other":                                      "not a known CID profile",
		"add --cid-profile= other":                                        "not a known CID profile",
		"add --cid-profile=unixfs-v1-2025 --cid-version=0 other":          "contradicts",
		"add --cid-profile=unixfs-v1-2025 --raw-leaves=false other":       "contradicts",
		"add --cid-profile=unixfs-v1-2025 --format=car other":             "contradicts",
		"publish --cid-profile=v2 other":                                  "not a known CID profile",
		"publish --cid-profile=unixfs-v1-2025 --pins list":                "does not apply",
		"publish --cid-profile=unixfs-v1-2025 --name=n " + InlineCID("n"): "needs a file",
	} {
		s.user.expect(2, says, append(strings.Fields(command), "--api", p.API)...)
	}
}
