package itest

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/underlay/underlay/test/testkit"
)

// A trial restore with the settings of a running cluster changes nothing of that cluster, even
// after a restart, until it takes over. An edge, which keeps no files, does not hold it up.
func TestTrialRestoreWithAnEdge(t *testing.T) {
	t.Parallel()
	d := newDirectory(t)
	live := startSite(t, 1, d)
	cid, _ := live.addInOwnPack(d, []byte("live"))
	live.must(live.Peers[0].RPC("files/cp", "/ipfs/"+cid, "arg=/live"))
	live.user(live.Peers[0]).must("publish", "--name=shop", cid)
	live.backUp(live.Peers[0])
	before := d.files("")

	trial := newSite(t, 2)
	trial.configure("", "backup", d.settings())
	trial.configure("api", "admin_token", adminToken)
	trial.use(adminToken)
	trial.found(1)
	p, edge := trial.machines[0], trial.machines[1]
	changeSettings(t, edge, func(all map[string]any) {
		set(all, "cluster", "edge", true)
		set(all, "cluster", "peers", []string{trial.clusterAddr(0)})
	})
	trial.Peers = trial.machines
	trial.As(adminToken)
	trial.RestartReady(edge)
	trial.learnIDs()
	trial.awaitMembers()
	trial.reconfigure(time.Hour, nil)
	u := trial.user(p)
	u.expect(0, "underlay take-over", "restore", "--wait", "--timeout", "1m")
	trial.expectServed(edge, cid, []byte("live"))
	if b := trial.awaitFilled(p); b.Complete == nil || b.Job.Kind != "restore" {
		t.Errorf("after the restore the backups are %+v", b)
	}
	trial.Stop(p)
	trial.RestartReady(p)
	for _, command := range []string{"backup", "backup --take-over", "backup prune", "cold rm X",
		"backup --state-only " + t.TempDir(), "publish --name=shop " + InlineCID("trial")} {
		u.fails(command, "underlay take-over")
	}
	_, err := p.RPC("name/publish", cid, "allow-offline=true")
	if !strings.Contains(fmt.Sprint(err), "underlay take-over") {
		t.Errorf("name publish: %v", err)
	}
	Eventually(t, time.Minute,
		func() error { return contains(u.run("", "status").stdout, "underlay take-over") })
	u.must("backup", "check")
	d.expectUnchanged(before)

	live.backUp(live.Peers[0]) // the take-over continues after this snapshot too
	u.must("take-over")
	u.must("publish", "--name=shop", InlineCID("taken over"))
	u.must("backup")
	live.user(live.Peers[0]).fails("backup", "another cluster")
}

// The intact blocks of a damaged pin stay readable, and the rest follows when its pack is back. An
// empty mount point is no new destination.
func TestRestoreOfADamagedPin(t *testing.T) {
	t.Parallel()
	d := newDirectory(t)
	s := startSite(t, 1, d)
	p, content := s.Peers[0], testkit.RandomBytes(1000)
	_, pack := s.addInOwnPack(d, []byte("lost"))
	root, err := p.AddTree(map[string][]byte{"intact": content})
	s.must(nil, err)
	s.must(p.RPC("files/cp", "/ipfs/"+root, "arg=/both"))
	s.must(p.RPC("files/cp", "/ipfs/"+testkit.BlockCID("lost"), "arg=/both/lost"))
	var both struct{ Hash string }
	stat, err := p.RPC("files/stat", "/both")
	s.must(nil, errors.Join(err, json.Unmarshal([]byte(stat), &both)))
	s.must(p.Do(http.MethodPost, "/pins/"+both.Hash))
	s.must(p.RPC("files/rm", "/both", "recursive=true"))
	s.must(p.RPC("pin/rm", root))
	s.backUp(p)

	s.must(nil, os.Rename(d.to, d.to+".disk"))
	s.must(nil, os.Mkdir(d.to, 0o700))
	s.user(p).fails("backup", "mount it")
	s.must(nil, os.Remove(d.to))
	s.must(nil, os.Rename(d.to+".disk", d.to))

	pack = filepath.Join(d.to, pack)
	s.must(nil, os.Rename(pack, pack+".away"))
	s.loseAll()
	s.found(1)
	s.user(p).fails("restore --wait", both.Hash, filepath.Base(pack), "backup stop")
	s.collectAll()
	s.expectServed(p, both.Hash+"/intact", content)
	s.must(nil, os.Rename(pack+".away", pack))
	s.awaitFilled(p)
	s.must(nil, p.hasDAG(both.Hash))
}

// The machines of a cluster are lost, and a new one has their addresses and their secret. A peer
// that was removed before stays out of it, also after a restart, until it follows its own advice.
func TestRemovedPeerStaysOutOfANewCluster(t *testing.T) {
	t.Parallel()
	s := newSite(t, 2)
	s.found(2)
	removed := s.Leader() // a leader always has its own removal in its log
	member := s.Others(removed)[0]
	s.must(member.Do(http.MethodDelete, "/peers/"+removed.ID))
	s.awaitRemoved(removed)
	s.Kill(member)
	s.Wipe(member)
	changeSettings(t, member, func(all map[string]any) { set(all, "cluster", "peers", nil) })
	s.RestartReady(member)

	var dir string
	rename := regexp.MustCompile(`another cluster.* rename (\S+)`)
	for _, next := range []func(){func() {}, func() { s.must(nil, os.Rename(dir, dir+".old")) }} {
		Eventually(t, time.Minute, func() error {
			why := health(removed)
			advice := rename.FindStringSubmatch(fmt.Sprint(why))
			if advice == nil {
				return fmt.Errorf("the removed peer says %v; the new cluster: %v", why, member.reaches(1))
			}
			dir = advice[1]
			return member.reaches(1)
		})
		s.Stop(removed)
		next()
		s.Restart(removed)
	}
	s.AwaitReady(removed)
	s.learnIDs()
	s.awaitMembers()
}
