package peer

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/hashicorp/go-hclog"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/raftstore"
	"github.com/underlay/underlay/peer/members"
	"github.com/underlay/underlay/peer/members/genesis"
	"github.com/underlay/underlay/test/testkit"
)

// listDiscovery are addresses that change.
type listDiscovery struct {
	mu      sync.Mutex
	addrs   []string
	err     error
	lookups int
}

func (l *listDiscovery) Addrs(context.Context) ([]string, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.lookups++
	return slices.Clone(l.addrs), l.err
}

func (l *listDiscovery) lookupCount() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.lookups
}

func (l *listDiscovery) set(addrs []string, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.addrs, l.err = addrs, err
}

// trio returns the options of three peers that share one list of addresses.
func trio(t *testing.T) (options []Options, list *listDiscovery) {
	t.Helper()
	dir, addrs := t.TempDir(), freePorts(t, 3)
	list = &listDiscovery{}
	for i, addr := range addrs {
		o := testOptions(filepath.Join(dir, fmt.Sprint("peer", i)), addr)
		o.Discovery, o.Expect = list, len(addrs)
		options = append(options, o)
	}
	list.set(addrs, nil)
	return options, list
}

// oneCluster waits until all peers are ready, and checks that they are one cluster.
func oneCluster(t *testing.T, peers ...*runningPeer) {
	t.Helper()
	for _, r := range peers {
		r.awaitReady()
	}
	for _, r := range peers {
		eventually(t, "all are members", func() bool {
			members, err := r.consensus.RaftConfig.Peers(t.Context())
			return err == nil && len(members) == 3 && r.Consensus().Leader == peers[0].Consensus().Leader
		})
	}
}

// Peers found a cluster as soon as the expected number has met, and not before.
func TestExpectedPeersFoundACluster(t *testing.T) {
	t.Parallel()
	options, list := trio(t)
	addrs, _ := list.Addrs(authz.AsOperator(t.Context()))
	list.set(nil, errors.New("no answer"))
	a, b := startPeer(t, options[0]), startPeer(t, options[1])
	list.set(addrs[:2], nil)
	for _, r := range []*runningPeer{a, b} {
		eventually(t, "it says what it waits for", func() bool {
			err := r.Ready()
			return errors.Is(err, consensus.ErrNotMember) &&
				strings.Contains(err.Error(), "waiting for 3 peers, have 2")
		})
	}
	if a.consensus.HasState() || b.consensus.HasState() {
		t.Error("two of three have founded a cluster")
	}
	list.set(addrs, nil)
	oneCluster(t, a, b, startPeer(t, options[2]))
}

// silentMachines never answer, which delays the first record of a member.
type silentMachines struct{ members.Machines }

func (silentMachines) Machine(ctx context.Context) (string, error) {
	<-ctx.Done()
	return "", ctx.Err()
}

// A restore, a new secret and requests that name a peer need its record, and may follow at once.
func TestReadyMemberHasItsRecord(t *testing.T) {
	t.Parallel()
	o := testOptions(t.TempDir(), freePorts(t, 1)[0])
	o.Machines = silentMachines{}
	r := startPeer(t, o)
	r.awaitReady()
	if records, err := r.consensus.Members(t.Context()); err != nil || len(records) != 1 {
		t.Errorf("got %d records, %v, want the one of the ready member", len(records), err)
	}
}

// The peer that names the first members dies after all have voted, before it has founded the
// cluster. The others found it, and admit that peer when it is back.
func TestClusterIsFoundedWithoutTheOneThatNamedIt(t *testing.T) {
	t.Parallel()
	options, _ := trio(t)
	var died, stopped atomic.Bool
	dead := make(chan string, 1)
	for i := range options {
		options[i].BeforeFounding = func(context.Context) error {
			if died.CompareAndSwap(false, true) {
				dead <- options[i].Name
			}
			if !stopped.Load() { // the others wait too, or they would replicate to the dying one
				return errors.New("not yet")
			}
			return nil
		}
	}
	peers := make(map[string]*runningPeer)
	for _, o := range options {
		peers[o.Name] = startPeer(t, o)
	}
	name := <-dead
	first := peers[name]
	if first.consensus.HasState() {
		t.Error("the one that named the first members has founded the cluster")
	}
	first.stop()
	stopped.Store(true)
	rest := make([]*runningPeer, 0, 3)
	for n, r := range peers {
		if n != name {
			rest = append(rest, r)
		}
	}
	for _, r := range rest {
		r.awaitReady()
	}
	i := slices.IndexFunc(options, func(o Options) bool { return o.Name == name })
	options[i].BeforeFounding = nil
	oneCluster(t, append(rest, startPeer(t, options[i]))...)
}

// More peers than expected start at once, and each knows other ones.
func TestMorePeersThanExpectedFoundOneCluster(t *testing.T) {
	t.Parallel()
	dir, addrs := t.TempDir(), freePorts(t, 4)
	peers := make([]*runningPeer, len(addrs))
	for i, addr := range addrs {
		o := testOptions(filepath.Join(dir, fmt.Sprint("peer", i)), addr)
		list := &listDiscovery{}
		list.set([]string{addrs[i], addrs[(i+1)%4], addrs[(i+2)%4]}, nil)
		o.Discovery, o.Expect = list, 3
		peers[i] = startPeer(t, o)
	}
	for _, r := range peers {
		r.awaitReady()
	}
	for _, r := range peers {
		eventually(t, "all are members", func() bool {
			members, err := r.consensus.RaftConfig.Peers(t.Context())
			return err == nil && len(members) == 4 && r.Consensus().Leader == peers[0].Consensus().Leader
		})
	}
}

// A founder asked the others for their votes, and died before it replicated anything, so they know
// only a term. They still found the cluster, also after a restart.
func TestTermIsNoCluster(t *testing.T) {
	options, _ := trio(t)
	var peers []*runningPeer
	for _, o := range options {
		hearOfTerm(t, o, 2)
		peers = append(peers, startPeer(t, o))
	}
	oneCluster(t, peers...)
	if term := peers[0].Consensus().Term; term <= 2 {
		t.Errorf("the term has become %d", term)
	}
}

// hearOfTerm writes raft's files as they are after a request for the peer's vote.
func hearOfTerm(t *testing.T, o Options, term uint64) {
	t.Helper()
	log, err := raftstore.OpenLog(raftstore.Options{
		Dir: filepath.Join(o.Dir, "cluster", "log"), SegmentBytes: 64 << 10,
		Logger: hclog.NewNullLogger(),
		Fatal:  func(err error) { t.Error(err) }, HasSpace: func() bool { return true },
	})
	testkit.Must(t, err)
	testkit.Must(t, errors.Join(log.SetUint64([]byte("CurrentTerm"), term), log.Close()))
}

// memoryCell keeps a value in memory.
type memoryCell struct {
	mu    sync.Mutex
	value string
	down  bool
}

func (m *memoryCell) Read(context.Context) (string, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.down {
		return "", errors.New("no answer")
	}
	return m.value, nil
}

func (m *memoryCell) Create(_ context.Context, value string) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.down {
		return errors.New("no answer")
	}
	if m.value == "" {
		m.value = value
	}
	return nil
}

func (m *memoryCell) up() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.down = false
}

// With a record no peer founds a cluster alone. A peer that is not in the record waits for its
// admission.
func TestRecordDecidesWhoFounds(t *testing.T) {
	t.Parallel()
	options, _ := trio(t)
	cell := &memoryCell{down: true}
	record := genesis.NewRecord(cell)
	peers := make([]*runningPeer, len(options))
	for i := range options {
		options[i].Record = record
		peers[i] = startPeer(t, options[i])
	}
	for _, r := range peers {
		eventually(t, "it waits for the record or for the one that names the members", func() bool {
			return errors.Is(r.Ready(), consensus.ErrNotMember)
		})
	}
	cell.up()
	oneCluster(t, peers...)
	if set, _ := record.Read(authz.AsOperator(t.Context())); len(set) != 3 {
		t.Errorf("recorded is %v", set)
	}
	late := testOptions(filepath.Join(t.TempDir(), "late"), "127.0.0.1:0")
	late.Discovery, late.Expect, late.Record = options[0].Discovery, 3, record
	r := startPeer(t, late)
	r.awaitReady()
	if members, err := r.consensus.RaftConfig.Peers(t.Context()); err != nil || len(members) != 4 {
		t.Errorf("members are %v, %v", members, err)
	}
	for _, r := range append(peers, r) {
		if !r.consensus.HasState() { // it would be asked to found another one
			t.Errorf("peer %s is a member and says that it has no state", r.ID())
		}
	}
}

// Of two peers with copies of one data directory, the one that starts later ends.
func TestCopiedPeerEnds(t *testing.T) {
	addrs := freePorts(t, 2)
	dir := t.TempDir()
	one := testOptions(filepath.Join(dir, "one"), addrs[0], addrs...)
	one.Expect = 1
	r := startPeer(t, one)
	r.awaitReady()
	copied := testOptions(filepath.Join(dir, "copy"), addrs[1], addrs...)
	testkit.Must(t, copyIdentity(one.Dir, copied.Dir))
	clone, err := Open(authz.AsOperator(t.Context()), copied)
	testkit.Must(t, err)
	ctx, cancel := context.WithTimeout(authz.AsOperator(t.Context()), waitTimeout)
	defer cancel()
	if err := clone.Serve(ctx); !errors.Is(err, members.ErrClone) ||
		!strings.Contains(err.Error(), addrs[0]) {
		t.Errorf("serve: %v", err)
	}
	if err := clone.Close(); err != nil {
		t.Errorf("close: %v", err)
	}
	if err := r.Ready(); err != nil {
		t.Errorf("the one that was there first: %v", err)
	}
}

func copyIdentity(from, to string) error {
	const file = "cluster/identity.json"
	if err := os.MkdirAll(filepath.Join(to, "cluster"), 0o700); err != nil {
		return err
	}
	raw, err := os.ReadFile(filepath.Join(from, file))
	if err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(to, file), raw, 0o600)
}
