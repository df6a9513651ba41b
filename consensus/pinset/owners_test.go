package pinset

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"
	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus/pinmerge"
	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/pintest"
)

// Limits of the simulated owners.
const (
	ownedCids    = 6
	ownerSteps   = 400
	ownerMaxPins = 3
	ownerBytes   = 100 // of each pin
)

// wish is what the cluster has promised an owner for a CID.
type wish struct {
	name   string
	end    int64 // seconds; 0: never
	copies int
}

// ownersSim simulates owners that act through peers with lagging logs and different clocks. A plain
// map records what each owner was promised.
type ownersSim struct {
	*testing.T
	random   *rand.Rand
	peers    []*Machine
	log      []*raft.Log
	now      int64
	clocks   []int64 // how far the peers' clocks are ahead
	promised map[int]map[string]wish
	did      map[string]int
}

func newOwnersSim(t *testing.T, seed uint64) *ownersSim {
	s := &ownersSim{
		// A seeded generator is enough for a test.
		T: t, random: rand.New(rand.NewPCG(seed, 1)), now: 1_800_000_000,
		promised: make(map[int]map[string]wish), did: make(map[string]int),
	}
	for range 3 {
		s.peers = append(s.peers, s.open())
		s.clocks = append(s.clocks, s.random.Int64N(7)-3)
	}
	return s
}

func (s *ownersSim) open() *Machine {
	m, err := Open(Options{
		FS: vfs.NewMem(), Dir: "state", Scratch: "restore", CacheBytes: 1 << 20, Logger: pintest.Logger(),
		Fatal: func(err error) { s.Errorf("fatal: %v", err) },
	})
	if err != nil {
		s.Fatal(err)
	}
	s.Cleanup(func() { _ = m.Close() })
	return m
}

// catchUp applies entries of the log on a peer, up to index.
func (s *ownersSim) catchUp(p, index int) {
	for _, l := range s.log[min(int(s.peers[p].Applied()), index):index] { // small
		if r, ok := s.peers[p].Apply(l).(Reply); !ok || r.Err != nil {
			s.Fatalf("entry %d: %v", l.Index, r.Err)
		}
	}
}

// commit appends a call on the leader, the first peer, and applies it.
func (s *ownersSim) commit(ops ...Op) error {
	body, err := EncodeCall(true, ops...)
	if err != nil {
		s.Fatal(err)
	}
	index := uint64(len(s.log)) + 1
	s.log = append(s.log, &raft.Log{Index: index, Type: raft.LogCommand,
		Data: EncodeEntry(ClientID{1}, index, body)})
	s.catchUp(0, len(s.log)-1)
	r, ok := s.peers[0].Apply(s.log[index-1]).(Reply)
	if !ok || r.Err != nil {
		s.Fatalf("entry %d: %v", index, r.Err)
	}
	errs, err := UnpackResults(r.Packed, len(ops))
	if err != nil {
		s.Fatal(err)
	}
	for _, err := range errs {
		if err != nil && !errors.Is(err, ErrNotApplied) {
			return err
		}
	}
	return nil
}

// change decides on the state that a peer has applied. If that was outdated, it decides again on
// the latest one.
func (s *ownersSim) change(p, n int, decide func(Entry) (Entry, *Charge)) error {
	for {
		e, err := s.peers[p].Entry(s.Context(), pintest.Cid(n))
		if err != nil {
			s.Fatal(err)
		}
		next, charge := decide(e)
		if !next.Pin.Defined() && !e.Pin.Defined() {
			if int(s.peers[p].Applied()) == len(s.log) { // small
				return nil
			}
			s.catchUp(p, len(s.log))
			continue
		}
		op := next.Op()
		if charge != nil && op.Kind == OpPin {
			op = op.WithCharge(*charge)
		}
		if err = s.commit(op); !errors.Is(err, ErrConflict) {
			return err
		}
		s.did["conflicts"]++
		s.catchUp(p, len(s.log))
	}
}

// limited reports whether an owner has a quota.
func limited(owner string) bool { return owner == "user a" || owner == "user b" }

func (s *ownersSim) pin(owner string, p, n int) {
	w := wish{name: fmt.Sprint(owner, s.random.IntN(9)), copies: 1 + s.random.IntN(3)}
	if s.random.IntN(2) == 0 {
		w.end = s.now + s.clocks[p] + 5 + s.random.Int64N(60)
	}
	again := s.random.IntN(2) == 0 // like an add, which weakens no claim
	var charge *Charge
	claim := Claim{Owner: owner}
	if limited(owner) {
		claim.Account, charge = owner, &Charge{Account: owner, MaxPins: ownerMaxPins, Bytes: ownerBytes,
			Known: true}
	}
	err := s.change(p, n, func(e Entry) (Entry, *Charge) {
		claim.Pin = clusterapi.PinWithOpts(pintest.Cid(n),
			clusterapi.PinOptions{Name: w.name, ReplicationFactorMin: w.copies,
				ReplicationFactorMax: w.copies})
		if w.end != 0 {
			claim.Pin.ExpireAt = time.Unix(w.end, 0).UTC()
		}
		if again {
			claim.Pin = pinmerge.Strictest(claim.Pin, e.PinOf(owner))
		}
		next := e.With(claim)
		next.Pin.Allocations = []peer.ID{pintest.Peer(s.random.IntN(3))}
		return next, charge
	})
	held := s.promised[n][owner]
	switch {
	case errors.Is(err, ErrOverPins):
		s.did["refusals"]++
		if !limited(owner) || s.keeps(owner) < ownerMaxPins || held != (wish{}) {
			s.Fatalf("%s keeps %d pins, and one more is refused", owner, s.keeps(owner))
		}
		return
	case err != nil:
		s.Fatal(err)
	}
	if again && held != (wish{}) {
		w.copies = max(w.copies, held.copies)
		if w.end != 0 && (held.end == 0 || held.end > w.end) {
			w.end = held.end
		}
	}
	if s.promised[n] == nil {
		s.promised[n] = make(map[string]wish)
	}
	s.promised[n][owner] = w
}

func (s *ownersSim) keeps(owner string) (pins int) {
	for _, wishes := range s.promised {
		if _, ok := wishes[owner]; ok {
			pins++
		}
	}
	return pins
}

func (s *ownersSim) unpin(owner string, p, n int) {
	err := s.change(p, n, func(e Entry) (Entry, *Charge) {
		return e.Without(func(c Claim) bool { return c.Owner == owner }), nil
	})
	if err != nil {
		s.Fatal(err)
	}
	delete(s.promised[n], owner)
}

// update moves an owner's claim from one CID to another in one step.
func (s *ownersSim) update(owner string, from, to int) {
	s.catchUp(1, len(s.log))
	old, _ := s.peers[1].Entry(s.Context(), pintest.Cid(from))
	next, _ := s.peers[1].Entry(s.Context(), pintest.Cid(to))
	pin := old.PinOf(owner)
	if from == to || !pin.Defined() {
		return
	}
	pin.Cid = pintest.Cid(to)
	claim := Claim{Owner: owner, Pin: pin}
	add := next.With(claim)
	if limited(owner) {
		claim.Account = owner
		add = next.With(claim)
	}
	op := add.Op()
	if limited(owner) {
		op = op.WithCharge(Charge{Account: owner, MaxPins: ownerMaxPins, Bytes: ownerBytes, Known: true})
	}
	if err := s.commit(old.Without(func(c Claim) bool { return c.Owner == owner }).Op(),
		op); err != nil {
		s.Fatalf("%s moves a pin: %v", owner, err)
	}
	if s.promised[to] == nil {
		s.promised[to] = make(map[string]wish)
	}
	s.promised[to][owner] = s.promised[from][owner]
	delete(s.promised[from], owner)
}

// expire removes expired claims, as the leader does.
func (s *ownersSim) expire() {
	now := time.Unix(s.now, 0)
	cids, err := s.peers[0].ExpiredPins(s.Context(), now, 100)
	if err != nil {
		s.Fatal(err)
	}
	for _, c := range cids {
		e, err := s.peers[0].Entry(s.Context(), c)
		if err != nil {
			s.Fatal(err)
		}
		if err := s.commit(e.WithoutExpired(now).Op()); err != nil {
			s.Fatal(err)
		}
		s.did["ends"]++
	}
	for _, wishes := range s.promised {
		maps.DeleteFunc(wishes, func(_ string, w wish) bool { return w.end != 0 && w.end < s.now })
	}
}

// leave transfers the pins of one member to another.
func (s *ownersSim) leave() {
	gone, other := pintest.Peer(s.random.IntN(3)), pintest.Peer(s.random.IntN(3))
	for n := range ownedCids {
		e, err := s.peers[0].Entry(s.Context(), pintest.Cid(n))
		if err != nil {
			s.Fatal(err)
		}
		if slices.Contains(e.Pin.Allocations, gone) {
			e.Pin.Allocations = []peer.ID{other}
			if err := s.commit(e.Op()); err != nil {
				s.Fatal(err)
			}
			s.did["transfers"]++
		}
	}
}

// check compares the leader's state with the promises.
func (s *ownersSim) check() {
	for n := range ownedCids {
		e, err := s.peers[0].Entry(s.Context(), pintest.Cid(n))
		if err != nil {
			s.Fatal(err)
		}
		wishes := s.promised[n]
		if len(e.Claims) != len(wishes) || e.Pin.Defined() != (len(wishes) > 0) {
			s.Fatalf("CID %d has the claims %+v, promised are %+v", n, e.Claims, wishes)
		}
		end, copies := int64(1), 0
		for owner, w := range wishes {
			got := e.PinOf(owner)
			if got.Name != w.name || got.ReplicationFactorMin != w.copies ||
				!got.ExpireAt.IsZero() != (w.end != 0) || w.end != 0 && got.ExpireAt.Unix() != w.end {
				s.Fatalf("CID %d: %s has %+v, promised is %+v", n, owner, got, w)
			}
			copies = max(copies, w.copies)
			if w.end == 0 || end != 0 && w.end > end {
				end = w.end
			}
		}
		if len(wishes) > 0 && (e.Pin.ReplicationFactorMin != copies ||
			e.Pin.ExpireAt.IsZero() != (end == 0) || end != 0 && e.Pin.ExpireAt.Unix() != end) {
			s.Fatalf("CID %d is held as %+v, promised are %+v", n, e.Pin, wishes)
		}
	}
	for _, owner := range []string{"user a", "user b"} {
		used, err := s.peers[0].Account(owner)
		// Not negative.
		if want := uint64(s.keeps(owner)); err != nil || used.Pins != want ||
			used.Bytes != want*ownerBytes {
			s.Fatalf("%s is charged %+v (%v), and keeps %d pins", owner, used, err, want)
		}
	}
}

func (s *ownersSim) step() {
	owner := []string{"", "user a", "user b", "token 1", "request 1"}[s.random.IntN(5)]
	p, n := s.random.IntN(3), s.random.IntN(ownedCids)
	switch s.random.IntN(12) {
	case 0, 1, 2, 3, 4:
		s.pin(owner, p, n)
	case 5, 6, 7:
		s.unpin(owner, p, n)
	case 8:
		s.update(owner, n, s.random.IntN(ownedCids))
	case 9:
		s.leave()
	default:
		s.now += s.random.Int64N(20)
		s.expire()
	}
	// Small.
	s.catchUp(p, int(s.peers[p].Applied())+s.random.IntN(len(s.log)+1-int(s.peers[p].Applied())))
	s.check()
}

// Owners act on the same content, through peers with lagging logs and different clocks. Each claim
// holds until its owner ends it or it expires. It counts for its owner alone, and all peers agree.
func TestOwners(t *testing.T) {
	first, count := testkit.Seeds(t, 4, 5000)
	did := make(map[string]int)
	for seed := first; seed < first+count; seed++ {
		t.Run(strconv.FormatUint(seed, 10), func(t *testing.T) {
			s := newOwnersSim(t, seed)
			for range ownerSteps {
				s.step()
			}
			for what, n := range s.did {
				did[what] += n
			}
			s.agree()
		})
	}
	for _, what := range []string{"conflicts", "refusals", "ends", "transfers"} {
		if did[what] == 0 && !t.Failed() {
			t.Errorf("no %s: the simulation is too tame", what)
		}
	}
}

// agree compares the peers, including one that was restored from a snapshot.
func (s *ownersSim) agree() {
	var snapshot bytes.Buffer
	if err := s.peers[0].Backup(&snapshot); err != nil {
		s.Fatal(err)
	}
	restored := s.open()
	if err := restored.Restore(io.NopCloser(&snapshot)); err != nil {
		s.Fatal(err)
	}
	want := dump(s, s.peers[0].Store)
	for p := range s.peers {
		s.catchUp(p, len(s.log))
	}
	for i, m := range append(s.peers[1:], restored) {
		if got := dump(s, m.Store); !maps.Equal(got, want) {
			s.Errorf("peer %d has another state than the leader", i+1)
		}
	}
}
