package week

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/client"
	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/test/itest"
)

// waitTimeout bounds every wait. It is far longer than any fault, and than any recovery.
const waitTimeout = 5 * time.Minute

// peer has the clients of one peer with one credential, for one attempt. None of them retries.
type peer struct {
	*itest.Peer
	ctx context.Context
	api *client.Client
	s3  *s3.Client

	hung *atomic.Pointer[string] // see run.hung
}

// Fetch reads a path through the gateway. A peer with a hung volume is cut off from new changes,
// and serves its last known names, so its response for a name does not count.
func (p peer) Fetch(path string) ([]byte, error) {
	before := p.hung.Load()
	data, err := p.Peer.Fetch(path)
	if hung := cmp.Or(before, p.hung.Load()); hung != nil && *hung == p.Name &&
		strings.HasPrefix(path, "/ipns/") {
		return nil, errors.New("a volume of the peer hangs")
	}
	return data, err
}

// connect returns the clients of all peers.
func (r *run) connect(token string, key api.S3Key) (all []peer, err error) {
	for _, p := range r.cluster.Peers {
		api, err := client.New(client.Options{URL: p.API, Token: token})
		if err != nil {
			return nil, err
		}
		r.t.Cleanup(api.Close)
		all = append(all, peer{Peer: p.As(token), hung: &r.hung, api: api, s3: s3.New(s3.Options{
			BaseEndpoint: new(p.S3), Region: key.Region, UsePathStyle: true,
			Retryer: aws.NopRetryer{}, HTTPClient: &http.Client{Transport: &http.Transport{}},
			Credentials: credentials.NewStaticCredentialsProvider(key.ID, key.Secret, ""),
		})})
	}
	return all, nil
}

// outcome is the result of a request, as its client knows it.
type outcome string

const (
	acknowledged outcome = "acknowledged"
	unsent       outcome = "not sent"
	unknown      outcome = "unknown"
	noSpace      outcome = "refused by a full peer"
	overQuota    outcome = "over quota"
	refused      outcome = "refused"
)

func outcomeOf(err error) outcome {
	if err == nil {
		return acknowledged
	}
	switch status := statusOf(err); {
	case errors.Is(err, syscall.ECONNREFUSED):
		return unsent
	case status < http.StatusMultipleChoices, status == http.StatusBadGateway,
		status == http.StatusServiceUnavailable, status == http.StatusGatewayTimeout:
		return unknown
	case status != http.StatusInsufficientStorage && status != http.StatusConflict:
		return refused
	case strings.Contains(strings.ToLower(err.Error()), "quota"):
		return overQuota
	case status == http.StatusInsufficientStorage:
		return noSpace
	}
	return refused
}

// statusOf returns the HTTP status in an error of any client, or 0.
func statusOf(err error) int {
	if e, ok := errors.AsType[*client.Error](err); ok {
		return e.Status
	}
	if e, ok := errors.AsType[*itest.StatusError](err); ok {
		return e.Code
	}
	var e interface{ HTTPStatusCode() int }
	if errors.As(err, &e) {
		return e.HTTPStatusCode()
	}
	return 0
}

// allow returns nil if err has this status, and otherwise err.
func allow(status int, err error) error {
	if statusOf(err) == status {
		return nil
	}
	return err
}

// errorOf drops the result of a call.
func errorOf(_ any, err error) error { return err }

// caller is a worker with a credential.
type caller struct {
	*worker
	clients []peer
}

// try sends a request through some peer, and returns the name of the peer.
func (c caller) try(request func(peer) error) (through string, err error) {
	c.quitIfFailed()
	p := c.clients[c.route()]
	ctx, cancel := context.WithTimeout(c.ctx, waitTimeout)
	defer cancel()
	p.ctx = ctx
	err = request(p)
	if outcomeOf(err) == noSpace && !c.shrunk.Load() {
		c.failf("%s has no room, although no disk has been small: %v", p.Name, err)
	}
	return p.Name, err
}

// until calls f, with growing pauses, until it returns nil.
func (w *worker) until(what string, f func() error) {
	for began := time.Now(); ; {
		err := f()
		if err == nil {
			return
		}
		waited := time.Since(began)
		if waited > waitTimeout {
			w.failf("%s: after %s still: %v", what, waitTimeout, err)
		}
		if !syncs.Sleep(w.ctx, min(max(waited/4, 50*time.Millisecond), 2*time.Second)) {
			w.quit()
		}
	}
}

// query repeats a read until a peer gives a response, which must be a success.
func query[T any](c caller, what string, read func(peer) (T, error)) (answer T, through string) {
	c.until(what, func() (err error) {
		through, err = c.try(func(p peer) (err error) {
			answer, err = read(p)
			return err
		})
		switch outcomeOf(err) {
		case acknowledged:
			return nil
		case unsent, unknown:
		default:
			c.failf("%s through %s: want an answer, got %v", what, through, err)
		}
		return fmt.Errorf("no answer through %s: %w", through, err)
	})
	return answer, through
}

// expect checks that the next answer to a read prints like want.
func expect[T any](c caller, what string, want T, read func(peer) (T, error)) {
	if err := compare(c, what, want, read); err != nil {
		c.failf("%s: %v", what, err)
	}
}

// await is expect for a state that the product reaches in the background.
func await[T any](c caller, what string, want T, read func(peer) (T, error)) {
	c.until(what, func() error { return compare(c, what, want, read) })
}

func compare[T any](c caller, what string, want T, read func(peer) (T, error)) error {
	got, through := query(c, what, read)
	if fmt.Sprint(got) != fmt.Sprint(want) {
		return fmt.Errorf("want %+v, but %s shows %+v", want, through, got)
	}
	return nil
}

// insist repeats an idempotent write until a peer acknowledges it.
func (c caller) insist(what string, write func(peer) error) {
	c.until(what, func() error {
		through, err := c.try(write)
		c.record(what, through, err)
		switch outcomeOf(err) {
		case acknowledged:
			return nil
		case refused, overQuota:
			c.failf("%s through %s: want success, got %v", what, through, err)
		}
		return fmt.Errorf("no success through %s: %w", through, err)
	})
}

// record writes the outcome of a write into the journal.
func (w *worker) record(what, through string, err error) {
	o := outcomeOf(err)
	if o == acknowledged {
		w.journal.count(what)
		w.notef("%s through %s: %s", what, through, o)
		return
	}
	w.journal.count("(" + strings.ReplaceAll(string(o), " ", "-") + ")")
	w.notef("%s through %s: %s: %v", what, through, o, err)
}
