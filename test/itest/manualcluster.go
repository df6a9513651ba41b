package itest

import (
	"testing"
)

// ManualCluster is a cluster whose peers are started one by one. It checks no invariants at its
// end, which would take long with many pins.
type ManualCluster struct {
	*Cluster
	program string
}

// NewManualCluster returns a cluster without peers. They will run a program, or the binary under
// test if that is empty.
func NewManualCluster(t testing.TB, program string) ManualCluster {
	t.Helper()
	c := newCluster(t)
	t.Cleanup(c.end)
	return ManualCluster{c, program}
}

// Join starts a peer with further flags, and returns when it is ready. The first one founds the
// cluster.
func (c ManualCluster) Join(name string, flags ...string) *Peer {
	c.t.Helper()
	var p *Peer
	if len(c.Peers) == 0 {
		p = c.prepare(name)
	} else {
		p = c.prepare(name, 0)
		p.flags = []string{"--cluster-bootstrap-expect=-1"}
	}
	p.program, p.flags = c.program, append(p.flags, flags...)
	c.RestartReady(p)
	var self struct{ ID string }
	c.must(nil, p.get("/id", &self))
	p.ID = self.ID
	return p
}

// Dir returns the directory with the peer's settings, log and data.
func (p *Peer) Dir() string { return p.dir }
