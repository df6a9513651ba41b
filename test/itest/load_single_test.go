package itest

import (
	"fmt"
	"math/rand/v2"
	"time"
)

// largeRequest prepares a request that stores and pins a DAG on the victim. The request returns the
// pinned CIDs, and fails unless all of them were acknowledged.
type largeRequest func(r *faultRun, d dagShape) func() ([]string, error)

func addFile(r *faultRun, d dagShape) func() ([]string, error) {
	content := make([]byte, d.blocks()*d.size)
	_, _ = rand.NewChaCha8([32]byte(fmt.Appendf(nil, "%032d", d.seed))).Read(content) // never fails
	return func() ([]string, error) {
		cid, err := r.victim.Add(content, "cid-version=1")
		return []string{cid}, err
	}
}

func importCAR(r *faultRun, d dagShape) func() ([]string, error) {
	return func() ([]string, error) { return r.victim.importDAG(d, "") }
}

func pinFromOther(r *faultRun, d dagShape) func() ([]string, error) {
	roots, err := r.Others(r.victim)[0].importDAG(d, "pin-roots=false")
	r.must(nil, err)
	return func() ([]string, error) {
		_, err := r.victim.RPC("pin/add", append(roots, "progress=true")...)
		return roots, err
	}
}

// singleRequests sends one large request for each fault, which strikes at a random moment of it.
// Acknowledged pins survive, every pin is complete, and a garbage collection removes exactly the
// unpinned blocks.
type singleRequests struct {
	r       *faultRun
	request largeRequest
	shape   dagShape
	start   map[string]bool // blocks of new peers
	took    time.Duration   // without a fault
	sent    int
	result  chan error // of the latest request
	cids    []string   // valid after result
}

func single(request largeRequest, shape dagShape) func(*faultRun) workload {
	return func(r *faultRun) workload {
		for _, p := range r.Peers {
			p.http.Timeout = 15 * time.Minute // for the large DAGs of fault mode
		}
		s := &singleRequests{r: r, request: request, shape: shape, start: r.startBlocks()}
		s.send()
		began := time.Now()
		s.finish()
		s.took = time.Since(began)
		return s
	}
}

// send begins a request to the next peer, which becomes the victim.
func (s *singleRequests) send() {
	s.r.victim, s.shape.seed = s.r.Peers[s.sent%len(s.r.Peers)], s.r.random.Uint64()
	s.sent++
	do := s.request(s.r, s.shape)
	s.result = make(chan error, 1)
	go func() {
		var err error
		s.cids, err = do()
		s.result <- err
	}()
}

// wait returns the result of the request, and records acknowledged pins.
func (s *singleRequests) wait() error {
	err := <-s.result
	if err == nil {
		for _, cid := range s.cids {
			s.r.Acked(cid)
		}
	}
	return err
}

func (s *singleRequests) progress() {
	s.send()
	<-time.After(time.Duration(s.r.random.Int64N(int64(s.took) * 5 / 4))) // the moment of the fault
}

func (s *singleRequests) verify() {
	s.r.t.Logf("request to %s: error %.300s", s.r.victim.Name, fmt.Sprint(s.wait()))
	Eventually(s.r.t, 5*time.Minute, func() error { _, err := s.r.checkComplete(); return err })
	Eventually(s.r.t, time.Minute, func() error { return s.r.checkCollected(s.start) })
}

// finish waits for a request without a fault, which must succeed.
func (s *singleRequests) finish() { s.r.must(nil, s.wait()) }
