package setup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"syscall"
	"time"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/client"
	"github.com/underlay/underlay/internal/runfile"
	"github.com/underlay/underlay/internal/syncs"
)

const (
	// readyTimeout bounds the wait until a started peer takes part in its cluster.
	readyTimeout = time.Minute
	// certificateTimeout bounds the wait for the first certificate.
	certificateTimeout = 30 * time.Second
	callTimeout        = 5 * time.Second
	pollInterval       = 200 * time.Millisecond
)

var errNotRunning = errors.New("the peer is not running")

// observe waits until the peer takes part in its cluster, if it can do so now, and reports its
// state.
func (p *plan) observe(ctx context.Context) report {
	var r report
	c := p.now.Cluster
	if c.BootstrapExpect == 0 { // all hosts of the list found the cluster together
		_, r.Missing = otherHosts(ctx, c)
	}
	for end := time.Now().Add(readyTimeout); ; {
		r.Members, r.fault = p.countMembers(ctx)
		r.Running, r.Ready = !errors.Is(r.fault, errNotRunning), r.fault == nil
		switch {
		case r.Ready:
			r.Missing, r.Certificate = nil, p.awaitCertificate(ctx)
			return r
		case !p.service && (!r.Running || !slices.Equal(c.Peers, p.conf.Cluster.Peers)),
			r.Running && (len(r.Missing) > 0 || p.now.API.TLSClientCA != ""):
			r.fault = nil // the operator has a further step to take, or only the operator can ask
			return r
		case !r.Running && !serviceRuns(ctx):
			r.fault = serviceFailure(ctx)
			return r
		case time.Now().After(end) || !syncs.Sleep(ctx, pollInterval):
			r.fault = fmt.Errorf("the peer runs, but is not in its cluster yet, and keeps trying: %w\n"+
				"The hosts must reach each other on TCP ports %s and 4001", r.fault, portOf(c.Listen))
			return r
		}
	}
}

// running returns the run file of this host's peer, if it runs.
func (p *plan) running() (peer runfile.Peer, ok bool) {
	getenv := p.getenv
	if p.uid != -1 {
		getenv = func(name string) (string, bool) { return runtimeDir, name == "XDG_RUNTIME_DIR" }
	}
	for _, peer := range runfile.Find(runfile.Dirs(getenv)) {
		if peer.DataDir == p.now.DataDir {
			return peer, true
		}
	}
	return peer, false
}

// connect returns a client of the running peer.
func (p *plan) connect() (*client.Client, error) {
	peer, ok := p.running()
	if !ok {
		return nil, errNotRunning
	}
	return client.New(client.Options{URL: peer.API, TLS: client.TLS{Own: peer.CertFile},
		Token: cmp.Or(string(p.now.API.AdminToken), peer.Token())})
}

// waitsForCluster reports whether the peer runs, and is known to be in no cluster yet.
func (p *plan) waitsForCluster(ctx context.Context) bool {
	peer, err := p.connect()
	if err != nil {
		return false
	}
	defer peer.Close()
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	return client.CodeOf(peer.Health(ctx)) == api.CodeNotMember
}

// countMembers returns the number of members, or why the peer does not take part in its cluster.
func (p *plan) countMembers(ctx context.Context) (int, error) {
	peer, err := p.connect()
	if err != nil {
		return 0, err
	}
	defer peer.Close()
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	switch err := peer.Health(ctx); {
	case errors.Is(err, syscall.ECONNREFUSED) && !p.service: // only systemd removes all its run files
		return 0, errNotRunning
	case err != nil:
		return 0, err
	}
	o, _ := peer.Overview(ctx) // without a credential, their number stays unknown
	self, _ := o.Peer(o.Asked)
	// After the loss of its data, a host is listed twice until the cluster removes its earlier peer.
	return len(slices.DeleteFunc(o.Peers, func(other api.PeerOverview) bool {
		return other.ID != self.ID && other.Name == self.Name && !other.Answers()
	})), nil
}

// awaitCertificate waits until the first order for the gateway's host has ended. It returns nil if
// the peer orders none, or does not tell.
func (p *plan) awaitCertificate(ctx context.Context) (found *api.HostCertificate) {
	host := domainOf(p.now)
	peer, err := p.connect()
	if host == "" || err != nil {
		return nil
	}
	defer peer.Close()
	ctx, cancel := context.WithTimeout(ctx, certificateTimeout)
	defer cancel()
	for {
		all, _ := peer.Certificates(ctx) // the next round asks again
		for _, c := range all {
			if c.Host == host {
				found = &c
			}
		}
		if found != nil && (found.Error != "" || !found.End.IsZero()) || !syncs.Sleep(ctx, pollInterval) {
			return found
		}
	}
}
