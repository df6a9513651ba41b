package week

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/client"
	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/test/itest"
)

// fault strikes a cluster whose content has all its copies. It destroys one copy at most, so every
// loss is the product's fault. All peers run again when it returns, but need not be ready.
type fault func(*run)

// kill kills a peer, and restarts it after a while.
func kill(r *run) {
	p := r.victim("kill", 50)
	r.cluster.Kill(p)
	r.outage(p)
	r.cluster.Restart(p)
}

// replaceDisk restarts a killed peer with an empty disk.
func (r *run) replaceDisk(p *itest.Peer) {
	r.outage(p)
	r.cluster.Wipe(p)
	r.cluster.Restart(p)
	// The peer knows no credential yet, and must not take that for an open cluster.
	r.operator.only = r.indexOf(p.ID)
	r.operator.expectNoAnonymousUnpin(r.operator.draw().cid)
	r.operator.only = anyPeer
	r.cluster.AwaitID(p)
}

// freeze suspends a peer, which then goes on with an outdated view of the cluster.
func freeze(r *run) {
	p := r.victim("freeze", 70)
	r.cluster.Pause(p)
	defer r.cluster.Resume(p)
	r.outage(p)
}

// victim returns the leader in so many of a hundred calls, and otherwise any peer. The workers
// hurry meanwhile, so that the fault interrupts many requests.
func (r *run) victim(fault string, leaderPercent int) *itest.Peer {
	r.rush.Store(true)
	defer r.rush.Store(false)
	r.awaitSteps(10)
	p := r.cluster.Peers[r.operator.choices.IntN(r.peers)]
	leader := r.overview().Leader
	if i := r.indexOf(leader); r.operator.chance(leaderPercent) && i >= 0 {
		p = r.cluster.Peers[i]
	}
	r.journal.count("[" + fault + "]")
	r.operator.notef("%s %s; it leads: %t", fault, p.Name, p.ID == leader)
	return p
}

func (r *run) indexOf(id string) int {
	return slices.IndexFunc(r.cluster.Peers, func(p *itest.Peer) bool { return p.ID == id })
}

func (r *run) overview() api.Overview {
	o, _ := query(r.operator, "overview", func(p peer) (api.Overview, error) {
		return p.api.Overview(p.ctx)
	})
	return o
}

// outage keeps a peer down for one to five seconds. Its length is the fault, not a wait.
func (r *run) outage(p *itest.Peer) {
	r.down.Store(int64(r.indexOf(p.ID)))
	defer r.down.Store(anyPeer)
	syncs.Sleep(r.ctx, time.Duration(1000+r.operator.choices.IntN(4000))*time.Millisecond)
	r.operator.notef("%s returns", p.Name)
}

const (
	smallDisk = 400 << 10
	// spaceReportDelay is the time in which all members learn that a peer is full.
	spaceReportDelay = 15 * time.Second
	// ampleSpace is more than a member needs to take over the pins of a full one.
	ampleSpace = 5 << 30
)

// shrinkDisks leaves both holders of a new pin less space than the pin needs, until they have
// handed it over. It also pins it again, which must not cost a copy.
func shrinkDisks(r *run) {
	o := r.operator
	probe := o.newFile(r.noise(o.choices.Uint64(), smallDisk+1))
	r.addThroughNextDue(probe)
	full := r.holders(probe.cid)[:2] // a move may have added a third
	r.shrunk.Store(true)
	r.journal.count("[shrink]")
	for _, p := range full {
		o.notef("shrink the disk of %s, which holds %s", p.Name, probe)
		r.cluster.Reconfigure(p, "storage", "max", fmt.Sprint(smallDisk, "B"))
	}
	r.awaitFreeSpace(full, false)
	syncs.Sleep(r.ctx, spaceReportDelay)
	o.insist("rename-pin "+probe.cid, renamePin(probe.cid, "witness"))
	r.awaitHandOver(probe.cid, full)
	o.insist("collect all peers", collectAll)
	o.expectServed("the pin of full peers", "/ipfs/"+probe.cid, probe)
	for _, p := range full {
		o.notef("enlarge the disk of %s", p.Name)
		r.cluster.Reconfigure(p, "storage", "max", itest.StorageMax)
	}
	r.awaitFreeSpace(full, true)
	r.awaitCopies(o, probe.cid)
	r.unpin(probe)
}

// addThroughNextDue makes the peer that will next look for pins to hand over a holder of a file.
// Peers look once a minute from their start, so the choice shortens the test.
func (r *run) addThroughNextDue(file *content) {
	phase := func(p api.PeerOverview) time.Duration {
		return (time.Since(p.Started) + 3*time.Second) % time.Minute
	}
	next := slices.MaxFunc(r.overview().Peers, func(a, b api.PeerOverview) int {
		return cmp.Compare(phase(a), phase(b))
	})
	r.operator.only = r.indexOf(next.ID)
	r.operator.insist("add "+file.cid, addFile(file))
	r.operator.only = anyPeer
}

// holders returns the peers that a pin is assigned to.
func (r *run) holders(cid string) (peers []*itest.Peer) {
	status, through := query(r.operator, "status of "+cid, statusOfPin(cid))
	if len(status.Holders) < r.copies {
		r.operator.failf("holders of %s: want %d, but %s shows %v", cid, r.copies, through,
			status.Holders)
	}
	for _, id := range status.Holders {
		i := r.indexOf(id)
		if i < 0 {
			r.operator.failf("holders of %s: want members, but %s shows %s", cid, through, id)
		}
		peers = append(peers, r.cluster.Peers[i])
	}
	return peers
}

// awaitFreeSpace waits until peers report that they have more free space than a small disk, or
// less.
func (r *run) awaitFreeSpace(peers []*itest.Peer, large bool) {
	for _, p := range peers {
		r.operator.until("the size of the disk of "+p.Name, func() error {
			state, _ := r.overview().Peer(p.ID)
			if !state.Answers() || (state.Disk.Free > smallDisk) != large {
				return fmt.Errorf("%+v %s", state.Disk, state.Error)
			}
			return nil
		})
	}
}

// awaitHandOver waits until one of the full peers is no holder of a pin any more.
func (r *run) awaitHandOver(cid string, full []*itest.Peer) {
	ample := func(p api.PeerOverview) bool { return !p.Answers() || p.Disk.Free > ampleSpace }
	if !slices.ContainsFunc(r.overview().Peers, ample) {
		r.t.Log("no pins are handed over, because this machine has less than 5 GiB free")
		return
	}
	r.operator.until("full peers hand over "+cid, func() error {
		holders := r.holders(cid)
		for _, p := range full {
			if !slices.Contains(holders, p) {
				r.operator.notef("%s has handed over %s", p.Name, cid)
				return nil
			}
		}
		return fmt.Errorf("%s and %s hold it", full[0].Name, full[1].Name)
	})
}

// awaitVoters waits until all peers are ready, and vote.
func (r *run) awaitVoters() {
	o := r.operator
	o.throughEachPeer(func() {
		await(o, "a peer takes part", "a voter without a caution", func(p peer) (string, error) {
			c, err := p.api.Consensus(p.ctx)
			if err != nil || !c.Voter || c.Caution != "" {
				return fmt.Sprintf("%+v", c), err
			}
			return "a voter without a caution", p.api.Health(p.ctx)
		})
	})
}

// awaitWhole waits until all peers vote, and all content has its copies.
func (r *run) awaitWhole() {
	o := r.operator
	r.awaitVoters()
	pinned, _ := query(o, "the pinset", pinnedCIDs)
	for _, cid := range pinned {
		r.awaitCopies(o, cid)
	}
	r.awaitTrees()
	o.notef("the cluster is whole")
}

func statusOfPin(cid string) func(peer) (client.PinStatus, error) {
	return func(p peer) (client.PinStatus, error) { return p.api.Status(p.ctx, cid) }
}

// awaitCopies waits until a pin is removed, or enough peers hold it and have all its blocks.
func (r *run) awaitCopies(admin caller, cid string) {
	want := r.copies
	if want == everyPeer {
		want = r.peers
	}
	admin.until("copies of "+cid, func() error {
		status, through := query(admin, "status of "+cid, statusOfPin(cid))
		copies := 0
		var others []string
		for _, on := range status.Peers {
			switch {
			case on.Status != client.Pinned:
				others = append(others, fmt.Sprint(on.Name, ": ", on.Status, " ", on.Error))
			case admin.hasDAG(on.Name, cid), admin.hasDirectPin(on.Name, cid):
				copies++
			default:
				others = append(others, on.Name+": pinned, but it lacks blocks")
			}
		}
		if copies >= want {
			return nil
		}
		if pinned, _ := query(admin, "the pinset", pinnedCIDs); !slices.Contains(pinned, cid) {
			return nil
		}
		return fmt.Errorf("want %d, but %s shows %d, and %q", want, through, copies, others)
	})
}

// hasDAG reports whether the peer with this name has all blocks of a DAG on its own disk.
func (c caller) hasDAG(name, cid string) bool {
	for _, p := range c.clients {
		if p.Name == name {
			_, err := p.RPCOn(name, "dag/stat", cid, "offline=true", "progress=false")
			return err == nil
		}
	}
	return false
}

// hasDirectPin reports whether a pin is direct, and the peer with this name has its block.
func (c caller) hasDirectPin(name, cid string) bool {
	p := c.clients[slices.IndexFunc(c.clients, func(p peer) bool { return p.Name == name })]
	return errorOf(p.RPC("pin/ls", cid, "type=direct")) == nil &&
		errorOf(p.RPCOn(name, "block/stat", cid, "offline=true")) == nil
}
