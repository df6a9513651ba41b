package ipns

import (
	"context"
	"errors"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ipfs/boxo/namesys"
	"github.com/ipfs/boxo/path"

	"github.com/underlay/underlay/test/testkit"
)

// scriptedDNS answers the lookups of TXT records with a function, and counts them.
type scriptedDNS struct {
	answer  atomic.Pointer[dnsAnswer]
	lookups atomic.Int32
}

type dnsAnswer func(context.Context) ([]string, error)

func (*scriptedDNS) LookupIPAddr(context.Context, string) ([]net.IPAddr, error) { return nil, nil }

func (d *scriptedDNS) LookupTXT(ctx context.Context, _ string) ([]string, error) {
	d.lookups.Add(1)
	return (*d.answer.Load())(ctx)
}

func hangs(ctx context.Context) ([]string, error) {
	<-ctx.Done()
	return nil, ctx.Err()
}

// Gateway clients get the last result for a domain while DNS fails or hangs, and share one lookup.
func TestDNSLinksWhileDNSFails(t *testing.T) {
	s := newState(t)
	var ahead atomic.Int64
	s.now = func() time.Time { return time.Now().Add(time.Duration(ahead.Load())) }
	n, dns := newNames(t, s), new(scriptedDNS)
	upstream, err := namesys.NewNameSystem(n.o.Node.Routing, namesys.WithDNSResolver(dns))
	testkit.Must(t, err)
	resolve := func(domain string) (string, error) {
		p, err := path.NewPath("/ipns/" + domain + "/page")
		testkit.Must(t, err)
		got, err := n.PublicNameSystem(upstream).Resolve(t.Context(), p)
		if err != nil {
			return "", err
		}
		return got.Path.String(), nil
	}
	first, second := newPath(t, "first").String(), newPath(t, "second").String()
	answers := func(err error, records ...string) dnsAnswer {
		return func(context.Context) ([]string, error) { return records, err }
	}
	fails, missing := answers(&net.DNSError{Err: "timeout"}), answers(&net.DNSError{IsNotFound: true})
	for _, c := range []struct {
		what, domain string
		dns          dnsAnswer
		later        time.Duration
		want         string // empty: an error
	}{
		{"an old website", "old.test", answers(nil, "dnslink="+first), 0, first + "/page"},
		{"its record is removed", "old.test", missing, 0, ""},
		{"it stays removed", "old.test", fails, 0, ""},
		{"its record is back", "old.test", answers(nil, "dnslink="+first), 0, first + "/page"},
		{"DNS fails for too long", "old.test", fails, staleFor + time.Minute, ""},
		{"a website", "site.test", answers(nil, "dnslink="+first), 0, first + "/page"},
		{"its next version", "site.test", answers(nil, "dnslink="+second), 0, second + "/page"},
		{"DNS fails", "site.test", fails, 0, second + "/page"},
		{"a balancer's first lookup times out", "balancer.test", fails, 0, ""},
		{"DNS hangs", "site.test", hangs, 0, second + "/page"},
		{"the balancer's next one hangs", "balancer.test", hangs, 0, ""},
	} {
		dns.answer.Store(&c.dns)
		ahead.Add(int64(c.later))
		testkit.Eventually(t, maxWait, c.what, func() bool { // a slow machine may get a stale result
			got, _ := resolve(c.domain)
			return got == c.want
		})
	}
	testkit.Eventually(t, maxWait, "only the hanging lookups run", func() bool {
		_, _ = resolve("site.test") // the table's request may have shared an earlier lookup
		n.links.mu.Lock()
		defer n.links.mu.Unlock()
		return len(n.links.running) == 2
	})
	before := dns.lookups.Load()
	for range 10 {
		got, _ := resolve("site.test")
		if _, err := resolve("balancer.test"); got != second+"/page" || err == nil ||
			errors.Is(err, namesys.ErrMissingDNSLinkRecord) {
			t.Fatalf("while DNS hangs, the website leads to %q and the balancer to %v", got, err)
		}
	}
	if more := dns.lookups.Load() - before; more > 2 { // those two may have been late
		t.Errorf("20 requests have started %d lookups", more)
	}
}

// After one request has timed out, no other waits for the first lookup of a domain.
func TestFirstLookupHangs(t *testing.T) {
	n, dns := newNames(t, newState(t)), new(scriptedDNS)
	dns.answer.Store(new(dnsAnswer(hangs)))
	upstream, err := namesys.NewNameSystem(n.o.Node.Routing, namesys.WithDNSResolver(dns))
	testkit.Must(t, err)
	p, err := path.NewPath("/ipns/balancer.test")
	testkit.Must(t, err)
	testkit.Eventually(t, maxWait, "a request ends before its timeout", func() bool {
		ctx, cancel := context.WithTimeout(t.Context(), dnsWait/2)
		defer cancel()
		_, err := n.PublicNameSystem(upstream).Resolve(ctx, p)
		return errors.Is(err, errNoDNS)
	})
	if got := dns.lookups.Load(); got > 1 {
		t.Errorf("%d lookups, want one", got)
	}
}
