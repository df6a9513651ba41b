package stock

import (
	"bytes"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/underlay/underlay/consensus/space"
	"github.com/underlay/underlay/peer/pins/backup"
	"github.com/underlay/underlay/test/testkit"
)

// story is a cluster in the imitation of the public network.
type story struct {
	*imitation
	peers    []*machine
	stranger *machine
	folder   []string // the CIDs of the first pin; its root is the last
	private  string   // the CID of a private object
}

// TestPublicNetwork follows one cluster that loses its uplink, the bootstrapper and two members.
func TestPublicNetwork(t *testing.T) {
	t.Parallel()
	n := imitate(t)
	if n == nil {
		return
	}
	n.startDHT(testkit.Scaled(3, 8))
	s := &story{imitation: n, stranger: n.stranger()}
	n.cutOff()
	s.peers = n.cluster(testkit.Scaled(3, 5), "--s3-listen", s3Address)
	for _, step := range []func(){s.joinAfterOutage, s.announceEveryWayIn, s.tellTheTruth,
		s.loseBootstrapper, s.loseAnnouncers} {
		step()
	}
}

// joinAfterOutage pins and publishes before the cluster has ever had an uplink.
func (s *story) joinAfterOutage() {
	p := s.peers[0]
	expectEmpty(p)
	s.private = putObject(p, true)
	s.folder = p.add("", newFolder(2))
	root := s.folder[2]
	name := p.post("/api/v0/name/publish?allow-offline=true&arg="+root, nil, "Name")[0]
	p.says("No peer is connected to the public IPFS network", "status")
	p.says("Not yet published there: 1 name", "status")
	p.says("not yet announced by", "status", root)
	if said := p.must("status", root); strings.Contains(said, "valid until") {
		s.t.Errorf("without any outside node, status says: %s", said)
	}
	s.reconnect()
	s.servers[2].resolves(name, root)
	s.stranger.fetches(s.folder[0])
	s.stranger.fetches(root)
	p.await(func() error {
		if found := s.providers(root); len(found) != 2 {
			return fmt.Errorf("got the providers %v of a pin, want two", found)
		}
		return nil
	})
}

// announceEveryWayIn expects announcements of all public content, and of no other.
func (s *story) announceEveryWayIn() {
	p, other := s.peers[0], s.servers[2]
	visited := other.add("", newFile())[0]
	page, err := p.http.Get("http://127.0.0.1:8080/ipfs/" + visited)
	testkit.Must(s.t, err)
	testkit.Must(s.t, page.Body.Close())
	hidden := slices.Concat(p.add("pin=false&offline=true", newFile()),
		p.add("only-hash=true", newFile()))

	foreign := other.add("", newFolder(1))
	p.post("/api/v0/pin/add?arg="+foreign[1], nil, "")
	p.post("/api/v0/files/write?create=true&parents=true&arg=/notes/today", newFile(), "")
	for way, cids := range map[string][]string{
		"add":          p.add("", newFolder(2)),
		"large add":    p.add("", newFolder(300))[295:],
		"unpinned add": p.add("pin=false", newFolder(1)),
		"REST add":     p.post("/add", newFolder(1), "cid"),
		"REST no-pin":  p.post("/add?no-pin=true", newFolder(1), "cid"),
		"dag put":      p.post("/api/v0/dag/put", map[string]string{"node": `{"n": 1}`}, "/"),
		"block put":    p.post("/api/v0/block/put", newFile(), "Key"),
		"pin add":      foreign,
		"file":         p.post("/api/v0/files/stat?arg=/notes/today", nil, "Hash"),
		"folder":       p.post("/api/v0/files/stat?arg=/notes", nil, "Hash"),
		"S3":           {putObject(p, false)},
	} {
		if len(cids) == 0 {
			s.t.Errorf("%s has returned no CID", way)
		}
		for _, cid := range cids {
			p.await(func() error {
				if found := s.providers(cid); len(found) == 0 || way == "pin add" && len(found) < 2 {
					return fmt.Errorf("%s: got the providers %v of %s", way, found, cid)
				}
				return nil
			})
		}
	}
	if found := s.providers(visited); page.StatusCode != http.StatusOK || len(found) > 1 {
		s.t.Errorf("a visitor got %s, and the content has the providers %v", page.Status, found)
	}
	for _, cid := range hidden {
		if found := s.providers(cid); len(found) > 0 {
			s.t.Errorf("got the providers %v of content that was not meant for the network", found)
		}
	}
}

// tellTheTruth tries status, check, and the cluster's own checks.
func (s *story) tellTheTruth() {
	p, file, root := s.peers[0], s.folder[0], s.folder[2]
	p.must("publish", "--name=prices", testkit.TempTree(s.t, map[string]string{"list.txt": "cheap"}))
	p.says("is inside the pin "+root, "status", file)
	p.says("valid until", "status", file)
	old := p.post("/api/v0/add", newFolder(1), "Hash")
	p.says("is inside the pin "+old[1], "status",
		p.post("/api/v0/cid/base32?arg="+old[0], nil, "Formatted")[0])
	p.says("which is "+file, "check", root+"/0")
	p.says("has sent the root block, and list.txt", "check", "prices/list.txt")
	for target, want := range map[string]string{"/ipfs/" + root + "/nothing": "FAILED path",
		testkit.BlockCID("absent"): "FAILED announced"} {
		if said, err := p.underlay("check", target); err == nil || !strings.Contains(said, want) {
			s.t.Errorf("check %s: got %v, %s; want a failure with %q", target, err, said, want)
		}
	}
	p.shows("Strangers could fetch a sample", "/ui/")
}

// loseBootstrapper restarts all members while the only bootstrapper is gone.
func (s *story) loseBootstrapper() {
	s.peers[0].await(func() error {
		state, err := s.peers[0].request(http.MethodGet, "/backup", nil)
		if n := bytes.Count(state, []byte(`"value":"public/`)); err == nil && n != len(s.peers) {
			err = fmt.Errorf("got the public nodes of %d members, want %d", n, len(s.peers))
		}
		return err
	})
	s.servers[0].run.Kill()
	for _, p := range s.peers {
		p.run.Kill()
	}
	for _, p := range s.peers {
		p.start()
	}
	for _, p := range s.peers {
		p.awaitReady()
		p.awaitJoined()
	}
}

// loseAnnouncers kills both announcers of a pin.
func (s *story) loseAnnouncers() {
	cids := s.peers[0].add("", newFolder(1))
	var announcers []string
	s.peers[0].await(func() error {
		if announcers = s.providers(cids[0]); len(announcers) != 2 {
			return fmt.Errorf("got the providers %v of a file, want two", announcers)
		}
		return nil
	})
	s.peers[0].says(fmt.Sprintf(" %d/%[1]d", len(s.peers)), "status", "-q", cids[1])
	var survivor *machine
	for _, p := range s.peers {
		if slices.Contains(announcers, p.id()) {
			p.run.Kill()
		} else {
			survivor = p
		}
	}
	s.stranger.await(func() error {
		if found := s.providers(cids[0]); len(found) <= len(announcers) {
			return fmt.Errorf("got only the dead providers %v", found)
		}
		return nil
	})
	s.stranger.fetches(cids[0])
	survivor.says(fmt.Sprintf("%d of %d peers connected", len(s.peers)-2, len(s.peers)), "status")
	if found := s.providers(s.private); len(found) > 0 {
		s.t.Errorf("got the providers %v of a private object, want none", found)
	}
}

// expectEmpty checks that the values which the members have written by themselves do not make the
// cluster count as in use.
func expectEmpty(p *machine) {
	p.t.Helper()
	state, err := p.request(http.MethodGet, "/backup", nil)
	testkit.Must(p.t, err)
	_, err = backup.Read(bytes.NewReader(state), backup.Visitor{Value: func(v backup.Value) error {
		if !space.Of(v.Key).Initial {
			p.t.Errorf("the value %s makes a new cluster count as in use", v.Key)
		}
		return nil
	}})
	testkit.Must(p.t, err)
}
