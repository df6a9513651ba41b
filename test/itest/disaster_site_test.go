package itest

import (
	"context"
	"encoding/json"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/client"
)

// site is a cluster that can lose all its machines, and start again on new ones.
type site struct {
	*Cluster
	t        *testing.T
	machines []*Peer // those in use are the cluster's peers
	token    string  // of the test's requests and commands
}

// newSite prepares machines that serve S3. None runs yet.
func newSite(t *testing.T, machines int) *site {
	s := &site{Cluster: newCluster(t), t: t}
	for i := range machines {
		p := s.prepare(fmt.Sprint("peer", i+1))
		address := strings.TrimSuffix(s.clusterAddr(i), "96") + "98" // see arePortsFree
		p.S3 = "http://" + address
		changeSettings(t, p, func(all map[string]any) { set(all, "s3", "listen", address) })
	}
	s.machines = s.Peers
	t.Cleanup(s.close)
	return s
}

// startSite starts peers with an admin token in their settings, and a destination.
func startSite(t *testing.T, peers int, d *destination) *site {
	s := newSite(t, peers)
	s.configure("api", "admin_token", adminToken)
	s.configure("", "backup", d.settings())
	s.use(adminToken)
	s.found(peers)
	return s
}

// configure changes a setting of all machines, for their next start.
func (s *site) configure(section, name string, value any) {
	for _, p := range s.machines {
		changeSettings(s.t, p, func(all map[string]any) { set(all, section, name, value) })
	}
}

// reconfigure changes backup settings of the running peers, and waits until they apply. It also
// sets backup.every, which shows that.
func (s *site) reconfigure(every time.Duration, settings map[string]any) {
	s.t.Helper()
	for name, value := range settings {
		s.configure("backup", name, value)
	}
	s.configure("backup", "every", every.String())
	for _, p := range s.running() {
		s.Reconfigure(p, "backup", "every", every.String())
		s.awaitBackups(p, "the new settings",
			func(b api.Backups) bool { return b.Every == every.Seconds() })
	}
}

func (s *site) use(token string) {
	s.token = token
	s.As(token)
}

// found starts a new cluster on the first machines.
func (s *site) found(peers int) {
	s.t.Helper()
	s.Peers = s.machines[:peers]
	var addresses []string
	for i := range peers {
		addresses = append(addresses, s.clusterAddr(i))
	}
	if peers == 1 {
		addresses = nil
	}
	s.configure("cluster", "peers", addresses)
	s.As(s.token)
	s.RestartReady(s.Peers...)
	s.learnIDs()
	s.awaitMembers()
}

// awaitMembers waits until all peers reach each other.
func (s *site) awaitMembers() {
	s.t.Helper()
	for _, p := range s.Peers {
		Eventually(s.t, time.Minute, func() error { return p.reaches(len(s.Peers)) })
	}
}

// loseAll kills all peers, and deletes their data directories.
func (s *site) loseAll() {
	s.t.Helper()
	s.KillAll(s.running()...)
	for _, p := range s.Peers {
		s.Wipe(p)
	}
}

func (s *site) byID(id string) *Peer {
	s.t.Helper()
	i := slices.IndexFunc(s.Peers, func(p *Peer) bool { return p.ID == id })
	if i < 0 {
		s.t.Fatalf("no peer has the ID %q", id)
	}
	return s.Peers[i]
}

// user returns a user of the command line, whose commands go to a peer.
func (s *site) user(p *Peer, variables ...string) *commandLine {
	u := newUser(s.t)
	u.env = append(append(u.env, "UNDERLAY_API="+p.API), variables...)
	if s.token != "" {
		u.env = append(u.env, "UNDERLAY_TOKEN="+s.token)
	}
	return u
}

// start runs a command in the background. wait returns its result.
func (cl *commandLine) start(args ...string) (wait func() output) {
	cl.t.Helper()
	ctx, cancel := context.WithTimeout(cl.t.Context(), 2*requestTimeout)
	cl.t.Cleanup(cancel)
	cmd := exec.CommandContext(ctx, cl.exe, args...)
	var stdout, stderr strings.Builder
	cmd.Env, cmd.Dir, cmd.Stdout, cmd.Stderr = cl.env, cl.dir, &stdout, &stderr
	if err := cmd.Start(); err != nil {
		cl.t.Fatal(err)
	}
	wait = sync.OnceValue(func() output {
		_ = cmd.Wait() // the result has the exit code
		return output{stdout.String(), stderr.String(), cmd.ProcessState.ExitCode()}
	})
	cl.t.Cleanup(func() { wait() })
	return wait
}

// fails runs a command that has to fail, with a message that contains all texts.
func (cl *commandLine) fails(command string, texts ...string) {
	cl.t.Helper()
	expectFailure(cl.t, command, cl.start(strings.Fields(command)...)(), texts...)
}

func expectFailure(t testing.TB, command string, out output, texts ...string) {
	t.Helper()
	said := out.stdout + out.stderr
	missing := slices.ContainsFunc(texts, func(s string) bool { return !strings.Contains(said, s) })
	if out.code == 0 || missing {
		t.Errorf("underlay %s: exit code %d, want a failure with %q:\n%s", command, out.code, texts,
			said)
	}
}

func (s *site) client(p *Peer) *client.Client {
	s.t.Helper()
	c, err := client.New(client.Options{URL: p.API, Token: s.token})
	if err != nil {
		s.t.Fatal(err)
	}
	s.t.Cleanup(c.Close)
	return c
}

// job runs a job through a peer, which has to end without a failure.
func (s *site) job(p *Peer, r api.BackupRequest) api.BackupJob {
	s.t.Helper()
	ctx, cancel := context.WithTimeout(s.t.Context(), requestTimeout)
	defer cancel()
	j, err := s.client(p).RunBackupJob(ctx, r, nil)
	if err != nil || j.State != api.JobDone {
		s.t.Fatalf("%s through %s: %v: %+v, filling: %+v", r.Kind, p.Name, err, j, j.Filling)
	}
	return j
}

// backUp makes a complete snapshot.
func (s *site) backUp(p *Peer) api.BackupJob {
	s.t.Helper()
	j := s.job(p, api.BackupRequest{Kind: api.JobBackup})
	if !j.Snapshot.Complete || j.ProblemCount > 0 {
		s.t.Fatalf("the snapshot %+v lacks %+v", j.Snapshot, j.Problems)
	}
	return j
}

// expectIntact checks all snapshots and their packs, and returns the number of snapshots.
func (s *site) expectIntact(p *Peer) int {
	s.t.Helper()
	j := s.job(p, api.BackupRequest{Kind: api.JobCheck})
	if j.Check.Damaged+j.Check.Lost+j.ProblemCount > 0 {
		s.t.Errorf("the check has found %+v: %+v", j.Check, j.Problems)
	}
	return j.Check.Snapshots
}

// awaitBackups waits until a peer's description of the backups satisfies a condition.
func (s *site) awaitBackups(p *Peer, what string, ok func(api.Backups) bool) (b api.Backups) {
	s.t.Helper()
	Eventually(s.t, time.Minute, func() error {
		b = api.Backups{}
		err := p.get("/backups", &b)
		if err == nil && !ok(b) {
			text, _ := json.Marshal(b) // it was JSON
			err = fmt.Errorf("waiting for %s: %s says %s", what, p.Name, text)
		}
		return err
	})
	return b
}

// awaitFilled waits until no job runs, and no peer reads from a destination.
func (s *site) awaitFilled(p *Peer) api.Backups {
	s.t.Helper()
	return s.awaitBackups(p, "the end of the restore", func(b api.Backups) bool {
		return b.Job != nil && b.Job.Ended() && len(b.Filling) == 0
	})
}

// collectAll runs a garbage collection on all running peers.
func (s *site) collectAll() {
	s.t.Helper()
	for _, p := range s.running() {
		s.must(nil, p.collect())
	}
}
