package itest

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"sync"
	"time"

	"github.com/anishathalye/porcupine"

	"github.com/underlay/underlay/test/testkit"
)

const (
	linearClients = 12
	linearCIDs    = 40
	// linearPause keeps the history short enough to check.
	linearPause = 80 * time.Millisecond
	// linearTimeout limits the search for a linearization of one history.
	linearTimeout = 2 * time.Minute
)

// linearRun pins, unpins and reads the same few CIDs through all peers. The history is
// linearizable: one machine without faults could have given all answers.
type linearRun struct {
	*clients
	r       *faultRun
	cids    []string // each epoch has its own
	history []porcupine.Operation
}

func pinHistory(r *faultRun) workload {
	h := &linearRun{clients: newClients(r.t, testkit.Scaled(75, 115)), r: r}
	for i := range linearCIDs {
		h.cids = append(h.cids, missingCIDOf(fmt.Sprintf("%d/%d/%d", r.seed, r.epoch, i)))
	}
	for client := range linearClients {
		random := rand.New(rand.NewPCG(r.seed, uint64(r.epoch+1)<<32|uint64(client)))
		h.run(fmt.Sprint("client ", client), linearPause, func(n int) error {
			in := linearInput{kind: linearRead, cid: h.cids[random.IntN(len(h.cids))]}
			switch d := random.IntN(100); {
			case d < 40:
				in.kind, in.name = linearPin, fmt.Sprintf("c%d-%d", client, n)
			case d < 65:
				in.kind = linearUnpin
			}
			result := unsent
			for i := random.IntN(len(r.Peers)); result == unsent && h.ctx.Err() == nil; i++ {
				result = h.request(client, r.Peers[i%len(r.Peers)], in)
			}
			if result == unknown {
				return errors.New("the outcome is unknown")
			}
			return nil
		})
	}
	return h
}

// progress has a calm part of random length before the rush.
func (r *linearRun) progress() {
	r.awaitSteps(3*r.batch + r.r.random.IntN(r.batch/2))
	r.clients.progress()
}

// leaderFrozen suspends the leader until the others have elected another one and written through
// it. Reads wait at the old leader meanwhile. It gets them when it continues, before it learns that
// it is no longer the leader.
func leaderFrozen(r *faultRun) {
	h, leader := r.work.(*linearRun), r.Leader()
	r.Pause(leader)
	successor := r.Leader()
	var reads sync.WaitGroup
	for i, cid := range h.cids {
		client := linearClients + i
		name := fmt.Sprintf("c%d-%d", client, time.Since(h.began))
		h.request(client, successor, linearInput{linearPin, cid, name})
		reads.Go(func() { h.request(client, leader, linearInput{kind: linearRead, cid: cid}) })
	}
	r.Resume(leader)
	reads.Wait()
}

// request makes and records one request.
func (r *linearRun) request(client int, p *Peer, in linearInput) outcome {
	called := time.Since(r.began)
	out, err := sendLinear(p, in)
	returned := time.Since(r.began)
	if err != nil {
		r.t.Errorf("%s of %s through %s: %v", in.kind, in.cid, p.Name, err)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if op, informative := linearOperation(client, in, out, called.Nanoseconds(),
		returned.Nanoseconds()); informative {
		r.history = append(r.history, op)
	}
	return out.outcome
}

func sendLinear(p *Peer, in linearInput) (out linearOutput, err error) {
	switch in.kind {
	case linearPin:
		_, err = p.Do("POST", "/pins/"+in.cid+"?name="+in.name)
	case linearUnpin:
		_, err = p.Do("DELETE", "/pins/"+in.cid)
	default:
		pin, readErr := p.Allocation(in.cid)
		out.name, err = pin.Name, readErr
	}
	out.outcome, err = outcomeOf(err)
	return out, err
}

// finish reads every CID once more on every peer, and checks the history.
func (r *linearRun) finish() {
	r.stop()
	for _, cid := range r.cids {
		for i, p := range r.r.Peers {
			r.request(linearClients+i, p, linearInput{kind: linearRead, cid: cid})
		}
	}
	result := porcupine.CheckOperationsTimeout(linearModel(), r.history, linearTimeout)
	if result == porcupine.Ok {
		return
	}
	r.t.Errorf("the history of %d requests is not linearizable (%s)", len(r.history), result)
	dir, err := os.MkdirTemp("", "underlay-linear-") // kept after the test
	r.r.must(nil, err)
	_, info := porcupine.CheckOperationsVerbose(linearModel(), r.history, linearTimeout)
	r.r.must(nil, porcupine.VisualizePath(linearModel(), info, dir+"/history.html"))
	r.t.Logf("open %s/history.html in a browser", dir)
}
