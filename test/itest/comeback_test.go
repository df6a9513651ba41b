package itest

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/test/docs"
	"github.com/underlay/underlay/test/testkit"
)

// An origin loses its disk, and follows "Come back" in the manual. Neither of its two volunteers
// holds everything.
func TestComeBackPage(t *testing.T) {
	t.Parallel()
	testkit.Program(t, "jq", "jq")
	for _, way := range testkit.Scaled([]string{"export"}, []string{"export", "network"}) {
		for _, kind := range []string{"list", "root"} {
			t.Run(way+"/"+kind, func(t *testing.T) {
				a := &mirroredArchive{t: t, page: docs.ReadPage(t, "docs/use/come-back.md"),
					home: t.TempDir(), isList: kind == "list", origin: startOrigin(t)}
				a.publish()
				a.startVolunteers()
				a.comeBack(way == "export")
				a.publishAgain()
			})
		}
	}
}

// startOrigin starts a peer with a token, which the export of a key needs.
func startOrigin(t *testing.T) lonePeer {
	p := startAlone(t, "origin", "--api-dial-networks=127.0.0.1")
	_, token, err := p.MakeToken("owner", `"admin"`)
	testkit.Must(t, err)
	p.cluster.As(token)
	p.token = token
	return p
}

// mirroredArchive is an origin with the name "archive", and its volunteers.
type mirroredArchive struct {
	t          *testing.T
	page       *docs.Page
	home       string
	isList     bool // the name is a published list, and not a folder
	origin     lonePeer
	volunteers []lonePeer
	pins       map[string]string // the pins that must come back, as in originsPins
}

// run runs commands against a peer. All calls share their directory and their variables.
func (a *mirroredArchive) run(p lonePeer, commands string) {
	t := a.t
	t.Helper()
	local := strings.NewReplacer("/mnt/copies/ann", a.home+"/copies/"+p.Name, "/mnt", a.home,
		"/ip4/127.0.0.1/tcp/9095", Multiaddr(p.API), "--wait", "--wait --timeout=2m",
		"ipfs $API", "ipfs --timeout=1m $API")
	env := []string{"HOME=" + a.home, "KUBO=" + Kubo(t),
		"PATH=" + filepath.Dir(Underlay(t)) + ":" + os.Getenv("PATH")}
	followStep(t, a.home, env, docs.Step{Block: fmt.Sprintf("UNDERLAY_API=%s UNDERLAY_TOKEN=%s\n%s",
		p.API, p.token, local.Replace(commands))})
	if t.Failed() {
		t.FailNow()
	}
}

// name returns the origin's name, once it has a version.
func (a *mirroredArchive) name() (n api.Name) {
	testkit.Await(a.t, "a version of the name", func() bool {
		return a.origin.get("/names/archive", &n) == nil && n.Current().Cid != ""
	})
	return n
}

// originsPins returns the mode and the name of each pin, by CID.
func (a *mirroredArchive) originsPins() map[string]string {
	pins, err := a.origin.Allocations()
	testkit.Must(a.t, err)
	for c, raw := range pins {
		var pin struct{ Mode, Name string }
		testkit.Must(a.t, json.Unmarshal([]byte(raw), &pin))
		pins[c] = pin.Mode + " " + pin.Name
	}
	return pins
}

// publish adds 3 MB to the origin. The list has a folder that gets split, and a pin without a name.
func (a *mirroredArchive) publish() {
	files := make(map[string][]byte)
	for i := range uint64(30) {
		files[fmt.Sprintf("scans/%d/%d", i%2, i)] = testkit.Noise(i, 100_000)
	}
	testkit.WriteTree(a.t, a.home, files)
	// An old name has a sequence number that a new cluster does not reach by itself.
	a.origin.cluster.must(a.origin.RPC("key/gen", "archive"))
	a.origin.cluster.must(a.origin.Do(http.MethodPost, a.origin.API+
		"/api/v0/name/publish?key=archive&sequence=50&allow-offline=true&arg="+InlineCID("old")))
	if a.isList {
		a.origin.mustAdd(a.t, []byte("no name"), "")
		a.run(a.origin, "underlay add --name 'all scans' scans; underlay add --name one scans/0/0")
		a.pins = a.originsPins()
		a.run(a.origin, "underlay publish --force --pins archive")
	} else {
		a.run(a.origin, "underlay publish --name archive scans")
		a.pins = map[string]string{a.name().Current().Cid: "recursive archive"}
	}
	a.run(a.origin, a.page.Take("names export"))
}

func (a *mirroredArchive) startVolunteers() {
	line := strings.NewReplacer("underlay daemon", "", "archive.example.org", a.name().IPNS,
		"200GB", "3MB").Replace(docs.ReadPage(a.t, "docs/use/volunteer.md").Take("underlay daemon"))
	for i, name := range []string{"ann", "ben"} {
		flags := strings.Fields(fmt.Sprintf("%s --mirror-part %d/2", line, i+1))
		a.volunteers = append(a.volunteers, startAlone(a.t, name, flags...))
	}
	a.awaitVolunteers()
}

// connect connects the origin's node to those of the volunteers.
func (a *mirroredArchive) connect() {
	for _, v := range a.volunteers {
		var node struct{ Addresses []string }
		v.postFor(a.t, v.API+"/api/v0/id", "", &node)
		a.origin.cluster.must(a.origin.RPC("swarm/connect", node.Addresses[0]))
	}
}

// awaitVolunteers waits until each volunteer is full with a part of the current version.
func (a *mirroredArchive) awaitVolunteers() {
	a.connect()
	for _, v := range a.volunteers {
		Eventually(a.t, 2*time.Minute, func() error {
			var m api.Mirror
			if err := v.get("/mirrors/volunteer", &m); err != nil {
				return err
			}
			if m.State == api.MirrorFull && m.Missing.Pieces > 0 && m.Root == a.name().Current().Cid {
				return nil
			}
			if m.State != api.MirrorRefreshing {
				v.cluster.must(v.post(v.REST+"/mirrors/volunteer", "{}"))
			}
			return fmt.Errorf("%s has %+v", v.Name, m)
		})
	}
}

// comeBack replaces the origin with an empty peer at another address, and runs steps 1 to 3.
func (a *mirroredArchive) comeBack(byExport bool) {
	a.origin.cluster.Kill(a.origin.Peer)
	a.origin = startOrigin(a.t)
	a.run(a.volunteers[0], "ROOT=$("+a.page.Take("jq -r .root")+")")
	if byExport {
		for _, v := range a.volunteers {
			a.run(v, a.page.Take("underlay export --name"))
		}
		a.run(a.origin, a.page.Take("underlay adopt /mnt"))
	} else {
		a.connect()
	}
	if a.isList {
		a.run(a.origin, a.page.Take("underlay get"))
	} else {
		a.run(a.origin, a.page.Take("pin add --wait --name"))
	}
	a.run(a.origin, a.page.Take("underlay pin rm"))
	testkit.Must(a.t, a.origin.collect())
	if got := a.originsPins(); !maps.Equal(got, a.pins) {
		a.t.Errorf("got the pins %v, want %v", got, a.pins)
	}
	for root := range a.pins {
		testkit.Must(a.t, a.origin.hasDAG(root))
	}
}

// publishAgain runs step 4. The volunteers must follow the next version.
func (a *mirroredArchive) publishAgain() {
	a.run(a.origin, a.page.Take("key import")+"\necho news >scans/news")
	old := a.name().Current().Cid
	if a.isList {
		a.run(a.origin, "underlay add scans/news; "+a.page.Take("publish --force --pins"))
	} else {
		a.run(a.origin, "underlay publish --name archive scans")
	}
	testkit.Await(a.t, "the next version", func() bool { return a.name().Current().Cid != old })
	a.awaitVolunteers()
}
