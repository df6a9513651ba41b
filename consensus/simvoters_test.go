package consensus

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/raftguard"
	"github.com/underlay/underlay/test/testkit"
)

const (
	simStabilization = 2 * time.Second
	// simSettled is enough time for any change of votes.
	simSettled = (lostAfter + 3) * simStabilization
)

// electorate is a world with at most three voters. A record is a zone, followed by any of the words
// edge, old (without a limit), draining and alike (to the others with that word).
type electorate struct {
	*replacement
	zones map[peer.ID]string
}

func says(r pinset.MemberRecord, word string) bool {
	return slices.Contains(strings.Fields(string(r.Record)), word)
}

func tuneElectorate(o *Options) {
	o.Stabilization = simStabilization
	o.DeadAfter = 2 * simSettled
	o.Profile = func(r pinset.MemberRecord) Profile {
		p := Profile{Zone: string(r.Record[:1]), Edge: says(r, "edge")}
		if !says(r, "old") {
			p.MaxVoters = 3
		}
		return p
	}
	o.Replaced = func(silent, fresh pinset.MemberRecord, _ []pinset.MemberRecord) bool {
		return says(silent, "alike") && says(fresh, "alike")
	}
	o.Draining = func(ctx context.Context, c *Consensus) (ids []peer.ID, err error) {
		records, err := c.Members(ctx)
		for _, r := range records {
			if says(r, "draining") {
				ids = append(ids, r.ID)
			}
		}
		return ids, err
	}
}

// newElectorate founds a cluster with one first member for each record.
func newElectorate(seed uint64, records ...string) (*electorate, error) {
	w, err := newWorld(seed, len(records), simSabotage{}, tuneElectorate)
	if err != nil {
		return nil, err
	}
	e := &electorate{&replacement{world: w}, make(map[peer.ID]string)}
	var ops []pinset.Op
	for i, p := range w.peers {
		e.zones[p.id] = records[i][:1]
		ops = append(ops, pinset.SetMemberOp(p.id, []byte(records[i])))
	}
	return e, e.commit(ops...)
}

// mark gives a peer a record with these words.
func (e *electorate) mark(p *simPeer, words string) error {
	return e.commit(pinset.SetMemberOp(p.id, []byte(e.zones[p.id]+" "+words)))
}

func (e *electorate) lose(p *simPeer) { e.kill(p, rand.New(rand.NewPCG(1, 1))) }

// inZone returns the voters of a zone, or its other members.
func (e *electorate) inZone(zone string, voting bool) []*simPeer {
	voters := e.leader().up().RaftConfig.Voters()
	return slices.DeleteFunc(slices.Clone(e.peers), func(p *simPeer) bool {
		return e.zones[p.id] != zone || slices.Contains(voters, p.id) != voting
	})
}

// settle waits, and returns nil if the voters then run and are in exactly these zones, and all
// other members are spares.
func (e *electorate) settle(want string) error {
	time.Sleep(simSettled)
	for _, p := range e.peers {
		l := p.up()
		if l == nil || !l.RaftConfig.IsMember(p.id) {
			continue
		}
		var zones []string
		for _, voter := range e.peers {
			if slices.Contains(l.RaftConfig.Voters(), voter.id) && voter.up() == nil {
				return fmt.Errorf("%s is down, and votes according to %s", voter.id, p.id)
			}
		}
		for _, id := range l.RaftConfig.Voters() {
			zones = append(zones, e.zones[id])
		}
		slices.Sort(zones)
		if got := strings.Join(zones, ""); got != want {
			return fmt.Errorf("%s has voters in the zones %s, want %s", p.id, got, want)
		}
		spares, err := l.RaftConfig.Spares(context.Background())
		if err != nil {
			return err
		}
		if !sameIDs(spares, l.RaftConfig.nonVoters()) {
			return fmt.Errorf("%s has the spares %v, want %v", p.id, spares, l.RaftConfig.nonVoters())
		}
	}
	return nil
}

func TestVoters(t *testing.T) {
	six := []string{"a", "a", "b", "b", "c", "c"}
	for _, c := range []struct {
		name    string
		records []string
		voters  string // their zones, before the story
		story   func(*electorate) error
	}{
		{"voters are lost one after the other", six, "abc", loseVoters},
		{"a rolling restart", six, "abc", restartAll},
		{"a zone fails and returns", six, "abc", loseZone},
		{"a voter drains", six, "abc", func(e *electorate) error { return unseatLeader(e, "draining") }},
		{"the leader becomes an edge", six, "abc",
			func(e *electorate) error { return unseatLeader(e, "edge") }},
		{"an upgrade", []string{"a old", "a", "b", "b", "c"}, "aabbc", func(e *electorate) error {
			return errors.Join(e.mark(e.peers[0], ""), e.settle("abc"))
		}},
		{"a spare is like a voter", []string{"a", "b", "c alike", "c alike"}, "abc", loseAlikeVoter},
		{"edges do not count as voters", []string{"e edge", "a", "b", "c"}, "abc", loseBesideEdge},
		{"a spare has a later term", six, "abc", advanceSpare},
		{"one voter with an edge", []string{"e edge", "a"}, "a", restartOnlyVoter},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				e, err := newElectorate(1, c.records...)
				if err != nil {
					t.Fatal(err)
				}
				if err = e.settle(c.voters); err == nil {
					err = c.story(e)
				}
				e.bury()
				e.finish()
				if err := errors.Join(append(e.faults, err)...); err != nil {
					t.Error(err)
				}
			})
		})
	}
}

// loseVoters kills all of the first voters. The cluster would stop at the second without spares.
func loseVoters(e *electorate) error {
	for _, zone := range []string{"a", "b", "c"} {
		e.lose(e.inZone(zone, true)[0])
		if err := e.settle("abc"); err != nil {
			return err
		}
	}
	return nil
}

func restartAll(e *electorate) error {
	before := e.leader().up().RaftConfig.Voters()
	for _, p := range e.peers {
		p.stop(true)
		time.Sleep((lostAfter - 1) * simStabilization)
		if now := e.leader().up().RaftConfig.Voters(); !sameIDs(now, before) {
			return fmt.Errorf("the voters have changed from %v to %v", before, now)
		}
		if err := p.start(); err != nil {
			return err
		}
		time.Sleep(simStabilization / 2)
	}
	time.Sleep(simSettled)
	return e.checkVoters(before)
}

// loseZone stops a voter together with the spare that suits best. The log does not grow meanwhile.
func loseZone(e *electorate) error {
	zone := "a"
	if e.zones[e.leader().id] == zone {
		zone = "b"
	}
	down := slices.Concat(e.inZone(zone, true), e.inZone(zone, false))
	for _, p := range down {
		p.stop(false)
	}
	time.Sleep(simSettled)
	voters := e.leader().up().RaftConfig.Voters()
	if len(voters) != 3 || slices.Contains(voters, down[0].id) || slices.Contains(voters, down[1].id) {
		return fmt.Errorf("the voters are %v, and %s and %s are down", voters, down[0].id, down[1].id)
	}
	return errors.Join(down[0].start(), down[1].start(), e.settle("abc"))
}

func unseatLeader(e *electorate, word string) error {
	old := e.leader()
	if err := errors.Join(e.mark(old, word), e.settle("abc")); err != nil {
		return err
	}
	if old.up().Status().Voter {
		return fmt.Errorf("the leader is marked %q, and still votes", word)
	}
	return nil
}

// loseAlikeVoter checks that an old spare is not mistaken for a voter's machine with a new disk.
func loseAlikeVoter(e *electorate) error {
	voter := e.inZone("c", true)[0]
	voter.stop(true)
	if err := e.settle("abc"); err != nil {
		return err
	}
	if !e.leader().up().RaftConfig.IsMember(voter.id) {
		return errors.New("the silent voter was removed")
	}
	return nil
}

func loseBesideEdge(e *electorate) error {
	voter := e.inZone("c", true)[0]
	voter.stop(true)
	time.Sleep(e.opts.DeadAfter + simSettled)
	return e.checkVoters([]peer.ID{e.peers[1].id, e.peers[2].id, voter.id})
}

// advanceSpare gives a spare a much later term, as a voter has that campaigned before it learned of
// its demotion. The voters must adopt that term, or it deposes each of their leaders.
func advanceSpare(e *electorate) error {
	spare := e.inZone("a", false)[0].up()
	term := spare.Status().Term + 10*raftguard.TermStep
	spare.guard.Receive(raft.RPC{RespChan: make(chan raft.RPCResponse, 1),
		Command: &raft.RequestVoteRequest{Term: term, LeadershipTransfer: true,
			RPCHeader: raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax}}})
	if err := e.settle("abc"); err != nil {
		return err
	}
	for _, p := range e.peers {
		if s := p.up().Status(); s.Leader == "" || s.Term <= term {
			return fmt.Errorf("%s follows %q in term %d, want a term after %d", p.id, s.Leader, s.Term, term)
		}
	}
	return nil
}

// restartOnlyVoter checks that the voter stops at once, and that its next term is above its floor.
func restartOnlyVoter(e *electorate) error {
	voter := e.peers[1]
	ctx, cancel := context.WithTimeout(context.Background(), simSettled)
	defer cancel()
	if err := voter.up().Leadership.Handover(ctx); err != nil {
		return err
	}
	voter.stop(false)
	if err := errors.Join(voter.start(), e.settle("a")); err != nil {
		return err
	}
	if l := voter.up(); l.Status().Term < l.guard.TermFloor() {
		return fmt.Errorf("it leads term %d, below its floor %d", l.Status().Term, l.guard.TermFloor())
	}
	return nil
}

// TestSimulatedVoters moves votes under schedules of faults, while clients call the peers. Six
// first members shrink to three voters, and one of them becomes an edge. UNDERLAY_SEED and
// UNDERLAY_FAULT are as in TestSimulation.
func TestSimulatedVoters(t *testing.T) {
	first, count := testkit.Seeds(t, 2, 500)
	eachSeed(t, first, count, func(t *testing.T, seed uint64) (err error) {
		var e *electorate
		synctest.Test(t, func(*testing.T) {
			e, err = newElectorate(seed, "a", "a", "b", "b", "c", "c")
			if err != nil {
				return
			}
			marked := make(chan error)
			go func() {
				time.Sleep(time.Duration(seed%10) * simStabilization / 2)
				marked <- e.mark(e.peers[seed%6], "edge")
			}()
			e.run(simSettled)
			err = errors.Join(e.heal(), <-marked, e.settle("abc"))
			e.finish()
		})
		if e != nil {
			err = errors.Join(err, errors.Join(e.faults...), e.hist.check())
		}
		if err != nil {
			return fmt.Errorf("seed %d: %w", seed, err)
		}
		return nil
	})
}

// heal ends all faults.
func (e *electorate) heal() (err error) {
	e.healNetwork()
	for _, p := range e.peers {
		p.slowDisk(0)
		p.disk.Thaw()
		err = errors.Join(err, p.start())
	}
	return err
}
