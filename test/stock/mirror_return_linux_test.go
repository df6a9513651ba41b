package stock

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/test/itest"
	"github.com/underlay/underlay/test/testkit"
)

// lostFiles is the number of files in the large root of a lostArchive.
const lostFiles = 30

// lostArchive is the content of a wiped origin. It has small pins, and a root that is larger than
// any mirror.
type lostArchive struct {
	source       string
	small        []string
	root, digest string
	volunteers   []*machine
}

// TestMirrorComeBack follows the steps "Come back" of the manual's page about mirrors.
func TestMirrorComeBack(t *testing.T) {
	for name, newOrigin := range map[string]func(*imitation, *lostArchive) *machine{
		"public_address": func(im *imitation, _ *lostArchive) *machine { return im.origin() },
		"behind_a_NAT":   func(n *imitation, _ *lostArchive) *machine { return n.homeCluster(1)[0] },
		"two_exports": func(n *imitation, a *lostArchive) *machine {
			copies, origin := filepath.Join(n.dir, "copies"), n.origin()
			for _, v := range a.volunteers[:2] { // only these two hold the second part
				v.must("export", "--name", "mirror volunteer: ", filepath.Join(copies, v.name))
				v.run.Kill()
			}
			a.volunteers = a.volunteers[2:]
			origin.must("adopt", copies)
			return origin
		},
	} {
		inNetwork(t, name, func(n *imitation) {
			a := loseArchive(n)
			origin := newOrigin(n, a)
			a.pinAgain(origin)
			a.publishAgain(origin)
			for _, v := range a.volunteers {
				v.run.Kill()
			}
			origin.post("/api/v0/repo/gc", nil, "")
			origin.expectServes(a.root, lostFiles, a.digest)
			for _, c := range a.small {
				origin.post("/api/v0/block/stat?offline=true&arg="+c, nil, "")
			}
		})
	}
}

// loseArchive fills five volunteers, whose limits add up to twice the archive, and wipes the
// origin.
func loseArchive(im *imitation) *lostArchive {
	origin, size := im.origin(), shrunk(im.t, gib)
	a := &lostArchive{small: origin.storeSmall(shrunk(im.t, 1000), 4<<10),
		root: origin.addLarge(size, lostFiles)}
	origin.bulk("pin", a.small)
	a.source, a.digest = origin.publishPins(), origin.digest(a.root, lostFiles)
	origin.script(`export UNDERLAY_TOKEN=$(underlay token create --quiet --scope admin owner)
		underlay names export archive archive.key`)
	limit := (size + len(a.small)*4<<10) * 2 / 5
	for part := range 5 {
		a.volunteers = append(a.volunteers, im.volunteer(a.source, part+1, 5, limit))
	}
	for _, v := range a.volunteers {
		v.awaitMirror(api.MirrorFull)
	}
	origin.run.Kill()
	testkit.Must(im.t, os.RemoveAll(origin.dir))
	for _, v := range a.volunteers {
		v.post("/api/v0/repo/gc", nil, "")
		v.says("/p2p-circuit", "peers", "ls", "--json") // it has found a relay
		im.awaitLong("announcements", func() bool { return v.metric("announce_waiting") == 0 })
	}
	return a
}

func (a *lostArchive) pinAgain(origin *machine) {
	began := time.Now()
	origin.script(`underlay get --output list ` + a.volunteers[0].mirror().Root + `
		find list -name '*.jsonl' -exec cat {} + >pins.jsonl
		underlay pin add - <pins.jsonl
		underlay adopt pins.jsonl
		underlay pin ls --quiet --prefix 'mirror volunteer: ' | underlay pin rm -`)
	origin.t.Logf("everything is back after %.0f s, with %d MiB received",
		time.Since(began).Seconds(), origin.bytesReceived()/mib)
	want := slices.Sorted(slices.Values(append([]string{a.root}, a.small...)))
	if got := origin.pins("recursive"); !slices.Equal(got, want) {
		origin.t.Errorf("got %d pins, want the %d of the archive", len(got), len(want))
	}
}

// publishAgain expects a volunteer to follow the new origin.
func (a *lostArchive) publishAgain(origin *machine) {
	v := a.volunteers[0]
	old := v.mirror().Root
	origin.script(`ipfs key import archive archive.key
		ipfs name publish --resolve=false --key archive --sequence $(date +%s)000000 ` + old + `
		underlay publish --force --pins archive`)
	origin.add("", newFile())
	if got := origin.publishPins(); got != a.source {
		origin.t.Fatalf("got the name %s, want %s", got, a.source)
	}
	v.awaitLong("the new list on "+v.name, func() bool {
		v.startMirror(a.source, int(v.mirror().Max))
		return v.awaitMirror(api.MirrorFull).Root != old
	})
}

// script runs lines of shell with the commands underlay and ipfs on a peer.
func (m *machine) script(lines string) {
	m.t.Helper()
	run(m.t, m.env, "nsenter", "--net="+m.namespace(), "sh", "-ec", fmt.Sprintf(`cd
		underlay() { %q --api %s --timeout 3m "$@"; }
		ipfs() { %q --api /ip4/127.0.0.1/tcp/9095 "$@"; }
		%s`, itest.Underlay(m.t), m.api, itest.Kubo(m.t), lines))
}
