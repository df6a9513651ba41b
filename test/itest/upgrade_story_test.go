package itest

import (
	"bytes"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/test/releases"
)

// upgradeStory is a cluster that moves between a past release and this one.
type upgradeStory struct {
	*site
	old    string  // the program of the past release
	stores []*Peer // the members that are not edges
	edge   *Peer
	admin  *commandLine
	key    api.S3Key
	// robot and anna are the stores as a token and a user see them.
	robot, anna []*Peer

	rounds int
	things []ownedThing
	kept   []func(through *Peer) // each checks something that was written
	// inherited are such checks of what the previous release has stored. They run after every step.
	inherited []func(through *Peer)
}

// A cluster of the previous release is upgraded under load, used, rolled back, and upgraded again.
// Each feature works through both releases and under either leader.
// After the finish, the previous release is refused.
func TestUpgradeRollbackAndFinish(t *testing.T) {
	t.Parallel()
	s := startUpgradeStory(t)
	s.storeWithOldDefaults()
	firstWeek := s.upgradeAndRollBack()
	backup := s.upgradeAgain()
	if week := s.awaitRollbackPeriod(); !week.After(firstWeek) {
		t.Errorf("after the rollback the week ends at %s, and before it at %s", week, firstWeek)
	}
	s.must(nil, s.stores[0].restore(backup, "/missing"))
	s.checkInherited()
	s.expectNoLinks(s.stores[0])
	s.finish(backup)
	s.expectOldRefused()
	s.checkKept()
	s.checkInherited()
	s.expectNewTokenRestricted(s.stores[0], s.stores[1])
	link, err := s.stores[0].UploadLink("{}")
	s.must(nil, err)
	s.must(s.edge.UploadByLink(link, "cat.png", newImage(100)))
}

// upgradeAndRollBack upgrades one peer after the other, and then rolls each back. No write may
// fail. It returns the end of the rollback period.
func (s *upgradeStory) upgradeAndRollBack() time.Time {
	l := s.startLoad("upgrade", writer{"token", s.robot, true, 500 * time.Millisecond},
		writer{"user", s.anna, false, 500 * time.Millisecond})
	leader := s.Leader()
	followers := s.Others(leader)
	s.switchTo(followers[0], "")
	l.awaitAcks(4, 1)
	s.checkInherited()
	s.checkMemberCalls(s.add(leader, []byte("asked for"), ""))
	// The overwrites start only now, because checkMemberCalls collects their unpinned uploads.
	awaitOverwrites, endOverwrites := s.startOverwrites()
	move := func(program string, peers ...*Peer) {
		for _, p := range peers {
			s.switchTo(p, program)
			l.awaitAcks(4, 1)
			awaitOverwrites()
			s.checkInherited()
		}
	}
	s.addEdge()
	s.useMixed(followers[0], leader)

	move("", followers[1])
	for s.Leader() == leader { // it hands over when it stops
		move(s.old, leader)
	}
	s.useMixed(followers[0], leader)

	move("", leader)
	week := s.awaitRollbackPeriod()
	s.useAll()

	move(s.old, s.Peers...)
	endOverwrites()
	s.useAll()
	l.end()
	l.expectNoFailures()
	return week
}

// upgradeAgain upgrades one peer, restores its backup through an old peer, and upgrades the rest.
func (s *upgradeStory) upgradeAgain() (backup []byte) {
	s.switchTo(s.stores[0], "")
	backup = s.restoreThrough(s.stores[0], s.stores[1])
	s.switchAll("", s.Peers[1:]...)
	return backup
}

func startUpgradeStory(t *testing.T) *upgradeStory {
	s := &upgradeStory{old: releaseProgram(t, releases.Previous), site: newSite(t, 3)}
	backups := t.TempDir()
	for _, p := range s.Peers {
		p.program = s.old
		p.env = []string{"UNDERLAY_CLUSTER_REPLICATION_MIN=2", "UNDERLAY_CLUSTER_REPLICATION_MAX=2",
			"UNDERLAY_BACKUP_TO=" + backups, "UNDERLAY_BACKUP_EVERY=0s"}
	}
	s.found(3)
	s.stores = s.Peers[:3:3]
	p := s.stores[0]
	s.use(mustToken(t, p, `"admin"`))
	s.admin = s.user(p)
	p.postFor(t, "/access/s3keys", `{"scopes": ["admin"], "kind": "on-ipfs"}`, &s.key)
	token := mustToken(t, p, `"add", "pin"`)
	const password = "the password of anna"
	s.must(p.post("/access/users",
		`{"name": "anna", "password": "`+password+`", "scopes": ["add", "pin"]}`))
	s.robot = s.signed(func(r *http.Request) { r.Header.Set("Authorization", "Bearer "+token) })
	s.anna = s.signed(func(r *http.Request) { r.SetBasicAuth("anna", password) })
	return s
}

// addEdge lets an edge of this release join.
func (s *upgradeStory) addEdge() {
	s.edge = s.prepare("edge", 0, 1, 2)
	s.edge.flags = []string{"--edge"}
	s.As(s.token)
	s.RestartReady(s.edge)
	s.learnIDs()
}

// switchAll stops several peers, and then starts them with another program.
func (c *Cluster) switchAll(program string, peers ...*Peer) {
	c.t.Helper()
	for _, p := range peers {
		c.Stop(p)
		p.program = program
	}
	c.RestartReady(peers...)
	c.AwaitReady(c.running()...)
}

// useMixed uses a cluster with both releases.
func (s *upgradeStory) useMixed(upgraded, old *Peer) {
	s.useAll()
	s.expectNewTokenRestricted(upgraded, old)
	s.useOneNode(upgraded)
	s.backUp(upgraded)
	s.changeCopies(old)
	s.expectNoFinish(upgraded, old)
	s.expectNoLinks(upgraded)
	s.keepUpload(upgraded)
}

// expectNoFinish checks that an old member keeps the upgrade from being finished.
func (s *upgradeStory) expectNoFinish(upgraded, old *Peer) {
	_, err := upgraded.post("/upgrade/finish", "")
	if !isStatus(err, http.StatusConflict) || !strings.Contains(err.Error(), old.Name) {
		s.t.Errorf("a finish in a mixed cluster: %v, want 409 with %s", err, old.Name)
	}
	if _, err := upgraded.post("/ipfs/erase", ""); !isStatus(err, http.StatusConflict) {
		s.t.Errorf("an erasure in a mixed cluster: %v, want 409", err)
	}
	s.user(upgraded).says("status", "Upgrade to 0.9 waits for ", old.Name)
	s.user(old).must("status")
}

// upgradeOf returns the progress of the upgrade, as a peer of this release reports it.
func upgradeOf(p *Peer) (api.Upgrade, error) {
	var o api.Overview
	if err := p.get("/overview", &o); err != nil || o.Upgrade == nil {
		return api.Upgrade{}, fmt.Errorf("%s reports no upgrade: %v", p.Name, err)
	}
	return *o.Upgrade, nil
}

// awaitUpgrade waits until a peer reports an upgrade for which ok holds.
func (c *Cluster) awaitUpgrade(p *Peer, ok func(api.Upgrade) bool) (u api.Upgrade) {
	c.t.Helper()
	Eventually(c.t, time.Minute, func() (err error) {
		if u, err = upgradeOf(p); err == nil && !ok(u) {
			err = fmt.Errorf("%s reports the upgrade %+v", p.Name, u)
		}
		return err
	})
	return u
}

// awaitRollbackPeriod waits until all members are upgraded, and returns the end of the week.
func (s *upgradeStory) awaitRollbackPeriod() time.Time {
	u := s.awaitUpgrade(s.stores[0], func(u api.Upgrade) bool { return !u.RollbackUntil.IsZero() })
	s.admin.says("status", "a rollback to 0.8 works until "+u.RollbackUntil.Format(time.DateOnly))
	s.admin.says("status --json", `"rollback_until"`)
	return u.RollbackUntil
}

// restoreThrough saves the state through one peer, and restores it through another.
func (s *upgradeStory) restoreThrough(saves, restores *Peer) []byte {
	backup, err := saves.Do(http.MethodGet, "/backup")
	s.must(nil, err)
	s.must(nil, restores.restore(backup, "?force=true"))
	return backup
}

// finish finishes the upgrade by the command. An earlier backup does not reopen it.
func (s *upgradeStory) finish(earlier []byte) {
	p := s.stores[0]
	if _, err := s.robot[0].post("/upgrade/finish", ""); !isStatus(err, http.StatusForbidden) {
		s.t.Errorf("a finish without the scope admin: %v", err)
	}
	for range 2 {
		s.admin.expect(0, "The upgrade to 0.9 is finished", "upgrade", "finish")
	}
	s.admin.says("audit", "finish the upgrade to release 0.9")
	later, err := p.Do(http.MethodGet, "/backup")
	if err != nil || bytes.Contains(later, []byte("member/upgrade")) {
		s.t.Errorf("the backup has the finish, or has failed: %v", err)
	}
	s.must(nil, p.restore(earlier, "?force=true"))
	for _, p := range s.Peers {
		s.awaitUpgrade(p, func(u api.Upgrade) bool { return u.Finished })
	}
	if text := s.admin.must("status"); strings.Contains(text, "Upgrade") {
		s.t.Errorf("status after the finish:\n%s", text)
	}
}

// expectOldRefused rolls back a member, and starts a new peer of the old release. Both log the
// reason, and the member gets no log entry.
func (s *upgradeStory) expectOldRefused() {
	const reason = "but the cluster has finished its upgrade to 0.9"
	p, back, stranger := s.stores[0], s.stores[2], s.prepare("stranger", 0, 1, 2)
	s.Stop(back)
	s.AwaitReady(p)
	for _, old := range []*Peer{back, stranger} {
		old.program = s.old
		s.Restart(old)
	}
	s.awaitLog(reason, p, back, stranger)
	s.add(p, []byte("without the old member"), "")
	if health(back) == nil || health(stranger) == nil {
		s.t.Error("a peer of the old release is ready after the finish")
	}
	s.admin.says("status", back.Name+" runs release 0.8, "+reason)
	s.Stop(stranger)
	s.switchTo(back, "")
}

// awaitLog waits until the log of each peer has a text.
func (c *Cluster) awaitLog(text string, peers ...*Peer) {
	c.t.Helper()
	for _, p := range peers {
		Eventually(c.t, time.Minute, func() error {
			if !strings.Contains(p.log(c.t), text) {
				return fmt.Errorf("the log of %s lacks %q", p.Name, text)
			}
			return nil
		})
	}
}
