package certs

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/caddyserver/certmagic"

	wire "github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/duty"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/consensus/space"
	"github.com/underlay/underlay/internal/syncs"
)

const (
	maxOrders  = 4
	orderLimit = 3 * time.Minute
	// firstRetry is the pause after a failed order. It quadruples with each failure, up to about an
	// hour, because authorities rate-limit failed orders.
	firstRetry = 15 * time.Second
	lastRetry  = 64 * time.Minute
	// maxFailures stops ordering for a host without a valid certificate, until its next visitor.
	maxFailures = 5
)

// Duties returns the leader's work: one duty reacts to new requests, the other runs on a timer.
func (c *Certs) Duties() []duty.Duty {
	return []duty.Duty{
		{Name: "order certificates", Every: pollEvery, Space: space.Cert, Do: c.orderDue},
		{Name: "renew certificates", Every: 5 * time.Second, Do: c.orderDue},
	}
}

// readableHosts returns the records of the hosts, and logs unreadable ones. The next visitor of
// such a host orders a new certificate.
func (c *Certs) readableHosts(ctx context.Context) ([]records.Record[record], error) {
	var faults error
	all, err := c.hosts.Readable(consensus.WithStale(ctx), func(u records.Unreadable) {
		faults = errors.Join(faults, u.Err)
	})
	if err != nil {
		return nil, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.unreadable.Note(faults)
	return all, nil
}

// orderDue starts the orders that are due. It does not wait, so that a slow one delays no other.
func (c *Certs) orderDue(ctx context.Context) (more bool, err error) {
	all, err := c.readableHosts(ctx)
	if err != nil {
		return false, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, r := range all {
		if c.ordering[r.ID] || c.o.Now().Before(r.Value.Due) {
			continue
		}
		if len(c.ordering) == maxOrders {
			return true, nil
		}
		c.ordering[r.ID] = true
		c.orders.Go(func() {
			if err := c.order(ctx, r.ID); err != nil && ctx.Err() == nil {
				c.o.Logger.Warn("could not get a certificate; retrying", "host", r.ID, "error", err)
			}
			c.mu.Lock()
			defer c.mu.Unlock()
			delete(c.ordering, r.ID)
		})
	}
	return false, nil
}

// FailedRenewals returns the certificates whose renewal has failed or is overdue.
func (c *Certs) FailedRenewals(ctx context.Context) (late []wire.Certificate, err error) {
	all, err := c.readableHosts(ctx)
	if err != nil {
		return nil, err
	}
	for _, r := range all {
		if v := r.Value; v.PEM != "" && (v.Failures > 0 || c.o.Now().Sub(v.Due) > orderLimit) {
			late = append(late, wire.Certificate{Use: wire.CertGateway, Name: r.ID, End: v.End})
		}
	}
	return late, nil
}

// order gets or renews the certificate of a host, and records the result.
func (c *Certs) order(ctx context.Context, host string) error {
	r, err := c.hosts.Get(ctx, host)
	if err != nil || r.Revision == 0 || c.o.Now().Before(r.Value.Due) {
		return err
	}
	served, err := c.o.Serves(ctx, host)
	if err != nil {
		return err
	}
	if !served || r.Value.Failures >= maxFailures && c.o.Now().After(r.Value.End) {
		return records.Commit(ctx, c.o.State, c.hosts.Delete(r))
	}
	issued, err := c.issue(ctx, host)
	if err != nil {
		r.Value.Due = c.o.Now().Add(syncs.Backoff(firstRetry, lastRetry, 2*r.Value.Failures))
		r.Value.Failures++
		r.Value.Error = fmt.Sprintf("%.1000s", err)
		return errors.Join(err, records.Commit(ctx, c.o.State, c.hosts.Set(r)))
	}
	c.o.Logger.Info("got a certificate", "host", host, "until", issued.End)
	return records.Commit(ctx, c.o.State, c.hosts.Put(host, issued))
}

// issue gets a certificate for a new key. It is due for renewal after two thirds of its lifetime.
func (c *Certs) issue(ctx context.Context, host string) (r record, err error) {
	ctx, cancel := context.WithTimeout(ctx, orderLimit)
	defer cancel()
	if err := c.issuer.PreCheck(ctx, []string{host}, false); err != nil {
		return r, err
	}
	request, key, err := newRequest(host)
	if err != nil {
		return r, fmt.Errorf("make the request for a certificate: %w", err)
	}
	issued, err := c.issuer.Issue(ctx, request)
	if err != nil {
		return r, err
	}
	cert, err := tls.X509KeyPair(issued.Certificate, key)
	if err != nil {
		return r, fmt.Errorf("read the new certificate: %w", err)
	}
	end := cert.Leaf.NotAfter
	return record{PEM: string(key) + string(issued.Certificate), End: end,
		Due: end.Add(-end.Sub(cert.Leaf.NotBefore) / 3)}, nil
}

func newRequest(host string) (request *x509.CertificateRequest, keyPEM []byte, err error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, nil, err
	}
	der, err := x509.CreateCertificateRequest(rand.Reader,
		&x509.CertificateRequest{DNSNames: []string{host}}, key)
	if err != nil {
		return nil, nil, err
	}
	request, err = x509.ParseCertificateRequest(der)
	if err != nil {
		return nil, nil, err
	}
	keyPEM, err = certmagic.PEMEncodePrivateKey(key)
	return request, keyPEM, err
}

// Issuers returns the certificate authority's CAA identities, if it publishes them.
func (c *Certs) Issuers(ctx context.Context) ([]string, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, c.o.Directory, nil)
	if err != nil {
		return nil, err
	}
	resp, err := (&http.Transport{Proxy: http.ProxyFromEnvironment, DisableKeepAlives: true,
		TLSClientConfig: &tls.Config{RootCAs: c.o.Roots}}).RoundTrip(req)
	if err != nil {
		return nil, fmt.Errorf("ask the certificate authority: %w", err)
	}
	defer resp.Body.Close()
	var directory struct {
		Meta struct{ CAAIdentities []string }
	}
	if err := json.NewDecoder(io.LimitReader(resp.Body, 1<<20)).Decode(&directory); err != nil {
		return nil, fmt.Errorf("read the directory of the certificate authority: %w", err)
	}
	return directory.Meta.CAAIdentities, nil
}
