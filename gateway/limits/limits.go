// Package limits keeps a public gateway usable under overload and attacks.
//
// One client, however it behaves, gets a bounded share of the gateway. The cost of a request is
// bounded. A refused request costs very little, and no lasting memory. The client learns the reason
// for a refusal and when to retry.
//
// There are two steps. Clients is the outer one. It checks the shape of requests, counts them by
// client, queues a bounded number of those beyond a client's limits, and requires a minimum read
// rate. Concurrency directly wraps the expensive handler, behind any cache. It bounds the number of
// concurrent requests and their wait for content. When all slots are taken, a new request preempts
// a stalled one, starting with the client with the most slots. Requests for unavailable content
// thus cannot block others.
//
// A bounded number of fetches continue after their requests have timed out; see Prefetch.
//
// Connections without a request are bounded by the server, not here.
//
// Start reading at Clients and Concurrency.
package limits

import (
	"context"
	"math"
	"net/http"
	"net/netip"
	"strconv"
	"time"

	"github.com/underlay/underlay/internal/gatewayconf"
)

// Options configure both steps. All fields are required.
type Options struct {
	gatewayconf.Limits // with the node's settings filled in for unset limits

	// Client returns the key by which a request is counted, and whether per-client limits apply.
	Client func(r *http.Request) (key netip.Addr, limited bool)
	// SendTimeout bounds the time for sending the first bytes; 0: no limit.
	SendTimeout time.Duration
	// When Stop is cancelled, waiting requests fail with 503.
	Stop context.Context
	// OnRefusal is called for each refusal.
	OnRefusal func(Kind)
	// Prefetcher runs the fetches of Prefetch.
	Prefetcher *Prefetcher
}

// refuse counts and writes a refusal. No cache may store the response.
func (o *Options) refuse(w http.ResponseWriter, why *refusal) {
	o.OnRefusal(why.kind)
	h := w.Header()
	for _, ofContent := range []string{"Content-Range", "Etag", "X-Ipfs-Roots"} {
		h.Del(ofContent)
	}
	h.Set("Cache-Control", "no-store")
	if why.retry > 0 {
		h.Set("Retry-After", strconv.Itoa(int(math.Ceil(why.retry.Seconds()))))
	}
	http.Error(w, why.reason, why.status)
}

// Kind is the kind of a refusal, for metrics.
type Kind string

// Kinds of refusals.
const (
	KindShape     Kind = "shape"    // the request's URL is too long or too deep
	KindRate      Kind = "rate"     // a client sends too many requests a second
	KindClient    Kind = "client"   // a client has too many running requests
	KindFull      Kind = "full"     // no slot is free
	KindPreempted Kind = "yields"   // a stalled request lost its slot
	KindDuration  Kind = "duration" // the response took too long
	KindStalled   Kind = "stalled"  // no content arrived in time
	KindSize      Kind = "size"     // the response is too large
	KindBroken    Kind = "broken"   // content was missing in the middle of the response
	KindStopped   Kind = "stopped"  // the peer is stopping
	KindTraffic   Kind = "traffic"  // the peer's allowance is spent
)

// Kinds returns all kinds.
func Kinds() []Kind {
	return []Kind{KindShape, KindRate, KindClient, KindFull, KindPreempted, KindDuration, KindStalled,
		KindSize, KindBroken, KindStopped, KindTraffic}
}

// refusal is the reason why a request is refused or cancelled.
type refusal struct {
	kind   Kind
	status int
	reason string
	retry  time.Duration // when to retry; 0: never
}

// stoppedRefusal returns the refusal for the requests that are waiting when Options.Stop ends.
func stoppedRefusal() *refusal {
	return &refusal{kind: KindStopped, status: http.StatusServiceUnavailable, retry: time.Second,
		reason: "This peer is stopping and no longer waits for this content."}
}

// Error implements error.
func (r *refusal) Error() string { return r.reason }
