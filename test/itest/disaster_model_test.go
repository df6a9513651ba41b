package itest

import (
	"bytes"
	"encoding/hex"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/peer/link"
	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/storetest"
)

// backupModel is a cluster with a bucket as its destination, and what its snapshots must have.
type backupModel struct {
	*site
	p      *Peer
	fresh  *site // restores
	store  *storetest.Store
	random *rand.Rand

	pins    contents
	recent  []contents            // since the last look at the snapshots
	saved   map[string][]contents // for each snapshot; it has one of them
	secrets map[string]string     // by their marks
	keys    int
}

// contents has the content of all pins, by their CIDs.
type contents map[string][]byte

// Backups, prunes, rotations and kills meet every fault of a destination, in a seeded order. After
// each step, new machines restore the snapshot that the cluster calls complete.
func TestWhatIsCompleteRestores(t *testing.T) {
	t.Parallel()
	providers := storetest.Providers()
	first, count := testkit.Seeds(t, 1, uint64(len(providers)))
	for seed := first; seed < first+count; seed++ {
		provider := providers[seed%uint64(len(providers))]
		t.Run(fmt.Sprint("UNDERLAY_SEED=", seed, " ", provider.Name), func(t *testing.T) {
			m := newBackupModel(t, provider, seed)
			steps := m.steps()
			for range testkit.Scaled(1, 4) {
				names := slices.Sorted(maps.Keys(steps))
				for _, i := range m.random.Perm(len(names)) {
					t.Log(names[i])
					m.change()
					steps[names[i]]()
					m.restoreComplete()
				}
			}
		})
	}
}

func newBackupModel(t *testing.T, provider storetest.Provider, seed uint64) *backupModel {
	d, store := newStore(t, provider)
	store.SetPage(7)
	store.RequireProxy(true)
	m := &backupModel{site: newSite(t, 1), fresh: newSite(t, 1), store: store, pins: contents{},
		random: rand.New(rand.NewPCG(seed, 0)), saved: map[string][]contents{},
		secrets: map[string]string{}}
	section := d.settings()
	maps.Copy(section, map[string]any{"s3_endpoint": storetest.ProxiedURL, "keep_last": 2,
		"keep_daily": 0})
	for _, s := range []*site{m.site, m.fresh} {
		s.configure("", "backup", section)
		s.machines[0].env = append(s.machines[0].env, "HTTP_PROXY="+store.URL, "NO_PROXY=", "no_proxy=")
	}
	m.configure("cluster", "secret", m.newSecret())
	m.found(1)
	m.p = m.Peers[0]
	m.change()
	m.backUp(m.p)
	return m
}

func (m *backupModel) newSecret() string {
	secret := testkit.RandomBytes(32)
	m.secrets[link.Fingerprint(secret)] = hex.EncodeToString(secret)
	return hex.EncodeToString(secret)
}

// change adds a pin, and perhaps removes another. Most pins share their first block.
func (m *backupModel) change() {
	m.pins = maps.Clone(m.pins)
	if cids := slices.Sorted(maps.Keys(m.pins)); len(cids) > 1+m.random.IntN(4) {
		gone := cids[m.random.IntN(len(cids))]
		m.must(m.p.RPC("pin/rm", gone))
		delete(m.pins, gone)
		m.recent = append(m.recent, maps.Clone(m.pins))
	}
	content := append(bytes.Repeat([]byte{byte(m.random.IntN(2))}, 4096), testkit.RandomBytes(9000)...)
	m.pins[m.p.mustAdd(m.t, content, "cid-version=1&chunker=size-4096")] = content
	m.recent = append(m.recent, m.pins)
}

func (m *backupModel) steps() map[string]func() {
	return map[string]func(){
		"a flaky store": m.flake, "a kill": m.kill, "a full store": m.fill, "a new key": m.renewKey,
		"a rotation":                func() { m.rotate(false) },
		"a rotation without backup": func() { m.rotate(true) },
		"archived packs":            func() { m.harm(func(string) { m.store.Archive("packs/") }) },
		"a missing pack":            func() { m.harm(m.store.Delete) },
		"a lock":                    m.lock,
		"a rotten pack":             m.rot,
		"a stripped snapshot":       m.strip,
		"a snapshot from a wrong clock": func() {
			name := fmt.Sprintf("snapshots/20990101T000000.000Z-%08x.json", m.random.Uint32())
			m.store.Put(name, make([]byte, 9<<20)) // and oversized
			m.backUp(m.p)
		},
	}
}

func (m *backupModel) flake() {
	refusals := []storetest.Refusal{storetest.SlowDown(), storetest.TooManyRequests()}
	var requests atomic.Int32
	m.store.InterruptDownloads(1)
	m.store.Intercept(func(w http.ResponseWriter, _ *http.Request) bool {
		n := requests.Add(1)
		if n%9 == 1 {
			refusals[n%2].Write(w)
		}
		return n%9 == 1
	})
	m.backUp(m.p)
	m.store.Intercept(nil)
}

// kill kills the peer at a write or a removal of a backup, which is carried out or not.
func (m *backupModel) kill() {
	var left atomic.Int32
	left.Store(1 + m.random.Int32N(7))
	reached, killed, lost := make(chan struct{}), make(chan struct{}), m.random.IntN(2) == 0
	m.store.Intercept(func(_ http.ResponseWriter, r *http.Request) bool {
		if r.Method == http.MethodGet || left.Add(-1) != 0 {
			return false
		}
		close(reached)
		<-killed
		return lost
	})
	ended := make(chan error, 1)
	go func() {
		_, err := m.client(m.p).RunBackupJob(m.t.Context(), api.BackupRequest{Kind: api.JobBackup}, nil)
		ended <- err
	}()
	select {
	case <-reached:
	case err := <-ended: // it has needed fewer
		m.must(nil, err)
	}
	m.Kill(m.p)
	close(killed)
	m.store.Intercept(nil)
	m.RestartReady(m.p)
	if b := m.awaitFilled(m.p); b.Job.State != api.JobDone {
		m.t.Fatalf("the job has not resumed: %+v", b.Job)
	}
}

func (m *backupModel) fill() {
	m.store.SetCapacity(m.store.Used() + m.random.Int64N(12_000)) // its pack may fit, or even all
	if out := m.user(m.p).run("", "backup"); out.code != 0 {
		expectFailure(m.t, "backup", out, "no room")
	}
	m.user(m.p).must("backup", "prune")
	m.store.SetCapacity(storetest.Unlimited)
}

// lock lets a locked snapshot expire. Only a purge fails for that.
func (m *backupModel) lock() {
	m.store.Lock("", storetest.R2().Locks[0])
	defer m.store.Unlock()
	m.backUp(m.p)
	m.backUp(m.p)
	u := m.user(m.p)
	u.says("backup", "saved snapshot", "locked file")
	u.fails("backup --purge", "the purge has skipped")
	if failure := m.awaitFilled(m.p).Failure; failure != "" {
		m.t.Errorf("backups count as failing: %s", failure)
	}
}

func (m *backupModel) renewKey() {
	m.store.Revoke(fmt.Sprint("key", m.keys))
	m.keys++
	key := fmt.Sprint("key", m.keys)
	m.store.AddKey(key, storetest.Secret, "")
	m.Reconfigure(m.p, "backup", "s3_key", key)
	Eventually(m.t, requestTimeout, func() error {
		_, err := m.client(m.p).Snapshots(m.t.Context(), api.BackupPlace{})
		return err
	})
	m.backUp(m.p)
}

// rotate changes the secret. The old one is needed until a backup succeeds, and only so long.
func (m *backupModel) rotate(refused bool) {
	u := m.user(m.p)
	if refused {
		m.store.SetCapacity(0)
	}
	m.must(m.p.post("/secret", `{"secret":"`+m.newSecret()+`"}`))
	if refused {
		m.awaitBackups(m.p, "a failure", func(b api.Backups) bool { return b.Failure != "" })
		m.awaitStatus("Keep the old secret")
		m.restoreComplete()
		m.store.SetCapacity(storetest.Unlimited)
		out := u.run("", "secret", "rotate", "-q")
		secret, err := hex.DecodeString(strings.TrimSpace(out.stdout))
		m.must(nil, err)
		m.secrets[link.Fingerprint(secret)] = hex.EncodeToString(secret)
		m.must(nil, contains(out.stderr, "the new secret opens snapshot"))
	}
	m.awaitBackups(m.p, "a backup with the new secret", func(b api.Backups) bool {
		return !b.OldSecret && b.Complete != nil
	})
}

// harm does something to a pack of a new snapshot, and lets the cluster look at the destination.
func (m *backupModel) harm(do func(pack string)) {
	harmed := m.backUp(m.p).Snapshot.ID
	packs := m.store.List("packs/")
	do(packs[len(packs)-1])
	look := []string{"backup ls", "backup prune", "backup check", "backup"}[m.random.IntN(4)]
	m.user(m.p).run("", strings.Fields(look)...)
	if b := m.awaitFilled(m.p); b.Complete != nil && b.Complete.ID == harmed {
		m.t.Fatalf("after %q the harmed snapshot is complete", look)
	}
}

// rot flips a bit, which a restore elsewhere finds.
func (m *backupModel) rot() {
	m.harm(func(pack string) {
		data, _ := m.store.Get(pack)
		data[len(data)-1] ^= 1
		m.store.Put(pack, data)
		latest := m.awaitFilled(m.p).Latest
		m.refound(latest)
		m.store.Thaw("packs/") // the restore would wait for an archived copy of the block
		m.fresh.user(m.fresh.Peers[0]).says("restore --take-over --wait", pack)
		b, err := m.fresh.client(m.fresh.Peers[0]).Backups(m.t.Context())
		if err != nil || b.Complete != nil && b.Complete.ID == latest.ID {
			m.t.Fatalf("the restored cluster calls %+v complete, %v", b.Complete, err)
		}
	})
}

func (m *backupModel) strip() {
	m.harm(func(string) {
		file := "snapshots/" + m.awaitFilled(m.p).Latest.ID + ".json"
		data, _ := m.store.Get(file)
		m.store.Put(file, stripSnapshot(m.t, data))
	})
}

// refound starts a new cluster with the secret of a snapshot.
func (m *backupModel) refound(s *api.Snapshot) {
	m.fresh.loseAll()
	m.fresh.configure("cluster", "secret", m.secrets[s.SecretMark])
	m.fresh.found(1)
}

// restoreComplete restores the last complete snapshot, and compares it.
func (m *backupModel) restoreComplete() {
	b := m.awaitFilled(m.p)
	for _, file := range m.store.List("snapshots/") {
		id := strings.TrimSuffix(strings.TrimPrefix(file, "snapshots/"), ".json")
		if m.saved[id] == nil {
			m.saved[id] = m.recent
		}
	}
	m.recent = []contents{m.pins}
	if b.Complete == nil {
		m.awaitStatus("no complete backup")
		return
	}
	m.awaitStatus("last complete backup")
	m.refound(b.Complete)
	q := m.fresh.Peers[0]
	m.fresh.job(q, api.BackupRequest{Kind: api.JobRestore, Snapshot: b.Complete.ID, Wait: true})
	pins, err := q.Allocations()
	m.must(nil, err)
	got := contents{}
	for cid := range pins {
		got[cid], err = q.Fetch("/ipfs/" + cid)
		m.must(nil, err)
	}
	same := func(want contents) bool { return maps.EqualFunc(got, want, bytes.Equal) }
	if !slices.ContainsFunc(m.saved[b.Complete.ID], same) {
		m.t.Fatalf("snapshot %s has restored other pins than it had: %v", b.Complete.ID, pins)
	}
}
