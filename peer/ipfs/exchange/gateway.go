package exchange

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"os"
	"strings"
	"sync"
	"time"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"golang.org/x/time/rate"

	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/internal/webget"
	"github.com/underlay/underlay/internal/weburl"
)

const (
	// gatewayRequests bounds the running requests in each lane of a gateway.
	gatewayRequests = 32
	// The lanes share up to extraRequests further slots. A gateway earns one with each block of at
	// most smallBlock bytes, because round trips bound the speed of those. A slot is lost if its
	// request gets no such block. A busy gateway loses all, and earns none for extraPause.
	extraRequests = 96
	smallBlock    = 64 << 10
	extraPause    = 10 * time.Minute
	// A gateway that has sent a block within nearLatency earns no slots. Its processors bound its
	// speed, and kubo on the same host needed 1.8 times as long with them.
	nearLatency = 5 * time.Millisecond
	// maxGatewayBlock is the size of the largest block that a gateway may send, as in the
	// specification.
	maxGatewayBlock = 2 << 20
	// gatewayIdleTimeout bounds the silence of a gateway, and gatewayTimeout a whole request.
	gatewayIdleTimeout = time.Minute
	gatewayTimeout     = 5 * time.Minute
	// A busy gateway gets no requests for the time that it asks for, within these bounds.
	minCooldown = time.Second
	maxCooldown = time.Minute
	// maxRetryPause bounds the growing pause before a gateway is asked for the same block again.
	maxRetryPause = 5 * time.Minute
	maxRedirects  = 5
)

// gateway is another HTTP gateway. Any goroutine may use it.
type gateway struct {
	url     weburl.URL
	client  *http.Client
	slots   map[lane]chan struct{} // with an element for each running request
	extra   chan struct{}          // with an element for each free extra slot
	log     *slog.Logger
	warning rate.Sometimes

	mu        sync.Mutex
	flights   map[flightKey]*flight
	notBefore time.Time // the end of its cooldown
	busyAt    time.Time // when it last said that it is busy
	near      bool      // see nearLatency
}

// lane is a kind of request with its own slots. A request for content that does not exist holds its
// slot for long. It must not keep a download waiting, and gateway requests must not keep pins
// waiting.
type lane struct {
	bulk   bool
	likely bool // the gateway has sent a block of the session, and has not failed for this one
}

type flightKey struct {
	cid  cid.Cid
	bulk bool
}

// flight is the one request for a block, which all callers share. That also ends a loop of gateways
// in which a proxy removes webget.Via: the request that comes back causes no new one.
type flight struct {
	callers int // the last one to leave cancels the request, and waits for it
	cancel  context.CancelFunc
	done    chan struct{} // closed when block or err is set
	block   blocks.Block
	err     error
}

func newGateway(url weburl.URL, log *slog.Logger) *gateway {
	client := webget.NewClientWithTimeout(nil, gatewayIdleTimeout)
	client.CheckRedirect = onSameHost
	g := &gateway{url: url, client: client, log: log, warning: rate.Sometimes{Interval: time.Minute},
		slots: make(map[lane]chan struct{}), flights: make(map[flightKey]*flight),
		extra: make(chan struct{}, extraRequests)}
	for _, l := range []lane{{false, false}, {false, true}, {true, false}, {true, true}} {
		g.slots[l] = make(chan struct{}, gatewayRequests)
	}
	return g
}

// onSameHost follows redirects to the gateway's host and its subdomains. Others could lead into the
// peer's own network.
func onSameHost(next *http.Request, earlier []*http.Request) error {
	if len(earlier) > maxRedirects || !strings.HasSuffix("."+next.URL.Host, "."+earlier[0].URL.Host) {
		return http.ErrUseLastResponse
	}
	return nil
}

// get asks for a block until it arrives, and reports the result of each request. It gives up if ctx
// ends, the block is denied, or a further request is useless. For a bulk fetch none is useless,
// because the gateway may get the block.
func (g *gateway) get(ctx context.Context, c cid.Cid, likely bool, denied func(cid.Cid) bool,
	report func(blocks.Block, error)) {
	bulk := optionsOf(ctx).bulk
	for failures := 0; !denied(c); {
		block, err := g.share(ctx, c, lane{bulk, likely && failures == 0})
		report(block, err)
		switch {
		case err == nil || ctx.Err() != nil:
			return
		case isBusy(err): // the next request waits for the end of the cooldown
		case !bulk && !isTransient(err),
			!syncs.Sleep(ctx, syncs.Backoff(firstPause, maxRetryPause, failures)):
			return
		default:
			failures++
		}
	}
}

func statusOf(err error) int {
	refusal, _ := errors.AsType[webget.StatusError](err)
	return refusal.Status
}

func isBusy(err error) bool {
	return statusOf(err) == http.StatusTooManyRequests ||
		statusOf(err) == http.StatusServiceUnavailable
}

// isTransient reports whether a failure is worth a retry while a client waits. A timeout is not:
// the gateway has searched in vain, or is waiting for this peer.
func isTransient(err error) bool {
	if status := statusOf(err); status != 0 {
		return status == http.StatusInternalServerError || status == http.StatusBadGateway
	}
	return !errors.Is(err, errMismatch) && !errors.Is(err, errOversized) &&
		!errors.Is(err, os.ErrDeadlineExceeded) && !errors.Is(err, context.DeadlineExceeded)
}

// share returns the result of the running request for a block, or of a new one.
func (g *gateway) share(ctx context.Context, c cid.Cid, l lane) (blocks.Block, error) {
	key := flightKey{c, l.bulk}
	f := g.join(key, l)
	defer g.leave(key, f)
	select {
	case <-f.done:
		return f.block, f.err
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

func (g *gateway) join(key flightKey, l lane) *flight {
	g.mu.Lock()
	defer g.mu.Unlock()
	f := g.flights[key]
	if f == nil {
		ctx, cancel := context.WithCancel(context.Background())
		f = &flight{cancel: cancel, done: make(chan struct{})}
		g.flights[key] = f
		go func() {
			defer close(f.done)
			f.block, f.err = g.request(ctx, key.cid, g.slots[l])
			g.mu.Lock()
			defer g.mu.Unlock()
			g.forget(key, f)
		}()
	}
	f.callers++
	return f
}

func (g *gateway) leave(key flightKey, f *flight) {
	g.mu.Lock()
	f.callers--
	last := f.callers == 0
	if last {
		g.forget(key, f)
	}
	g.mu.Unlock()
	if last {
		f.cancel()
		<-f.done
	}
}

// forget keeps further callers from joining a flight. The caller holds mu.
func (g *gateway) forget(key flightKey, f *flight) {
	if g.flights[key] == f {
		delete(g.flights, key)
	}
}

// request waits for its turn, and asks for a block once.
func (g *gateway) request(ctx context.Context, c cid.Cid,
	slots chan struct{}) (blocks.Block, error) {
	earned := 1
	select {
	case slots <- struct{}{}:
		defer func() { <-slots }()
	case <-g.extra:
		earned++
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	for wait := g.coolDown(0); wait > 0; wait = g.coolDown(0) {
		if !syncs.Sleep(ctx, wait) {
			return nil, ctx.Err()
		}
	}
	began := time.Now()
	block, err := g.download(ctx, c)
	refusal, _ := errors.AsType[webget.StatusError](err)
	if isBusy(err) {
		g.coolDown(min(max(refusal.Wait, minCooldown), maxCooldown))
		g.dropExtraSlots()
	} else if err == nil && len(block.RawData()) <= smallBlock {
		g.addExtraSlots(earned, time.Since(began))
	}
	if err != nil && ctx.Err() == nil && refusal.Status != http.StatusNotFound &&
		refusal.Status != http.StatusGatewayTimeout { // these say only that the block is missing
		g.warning.Do(func() {
			g.log.Warn("a gateway of fetch.gateways failed; remove it if this continues",
				"gateway", g.url, "error", err)
		})
	}
	return block, err
}

func (g *gateway) addExtraSlots(n int, latency time.Duration) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.near = g.near || latency < nearLatency
	if !g.near && time.Since(g.busyAt) > extraPause {
		for range n {
			syncs.Notify(g.extra)
		}
	}
}

func (g *gateway) dropExtraSlots() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.busyAt = time.Now()
	for {
		select {
		case <-g.extra:
		default:
			return
		}
	}
}

// coolDown keeps requests from the gateway for at least a time, and returns the time that is left.
func (g *gateway) coolDown(least time.Duration) time.Duration {
	g.mu.Lock()
	defer g.mu.Unlock()
	now := time.Now()
	if until := now.Add(least); until.After(g.notBefore) {
		g.notBefore = until
	}
	return g.notBefore.Sub(now)
}

var errOversized = fmt.Errorf("the response is larger than %d MiB", maxGatewayBlock>>20)

// download returns a verified block. It does not send only-if-cached, because the gateway may
// search its own network.
func (g *gateway) download(ctx context.Context, c cid.Cid) (blocks.Block, error) {
	ctx, cancel := context.WithTimeout(ctx, gatewayTimeout)
	defer cancel()
	url := webget.GatewayURL(string(g.url), cid.NewCidV1(c.Type(), c.Hash()).String(), "format=raw")
	body, err := webget.Get(ctx, g.client, url,
		http.Header{"Accept": {"application/vnd.ipld.raw"}, "Via": {webget.Via}})
	if err != nil {
		return nil, err
	}
	defer body.Close()
	data, err := io.ReadAll(io.LimitReader(body, maxGatewayBlock+1))
	if err == nil && len(data) > maxGatewayBlock {
		err = errOversized
	}
	if err != nil {
		return nil, fmt.Errorf("read block %s: %w", c, err)
	}
	return verify(ctx, c, data)
}
