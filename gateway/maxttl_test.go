package gateway

import (
	"context"
	"math"
	"testing"
	"time"

	"github.com/ipfs/boxo/namesys"
	"github.com/ipfs/boxo/path"
	"github.com/ipfs/kubo/config"
)

// withTTLs resolves every name to one target. The name unknown.test has no TTL, all others an hour.
type withTTLs struct{ unsteadyDNS }

func (d *withTTLs) Resolve(ctx context.Context, p path.Path,
	_ ...namesys.ResolveOption) (namesys.Result, error) {
	r, err := d.unsteadyDNS.Resolve(ctx, p)
	if p.Segments()[1] != "unknown.test" {
		r.TTL = time.Hour
	}
	return r, err
}

// Ipns.MaxCacheTTL limits the lifetime under every kind of name. As in kubo, a value that is not
// positive limits nothing.
func TestMaxCacheTTL(t *testing.T) {
	const key = "k51qzi5uqu5dgutdk6i1ynyzgkqngpha5xpgia3a5qqp4jsh0u4csozksxel2r"
	for most, want := range map[time.Duration]struct {
		record, unknown, published string
		lookups                    time.Duration
	}{
		5 * time.Second:  {"5", "5", "5", 5 * time.Second},
		30 * time.Second: {"30", "30", "10", 10 * time.Second},
		time.Nanosecond:  {"0", "0", "0", time.Second},
		math.MaxInt64:    {"3600", "60", "10", 10 * time.Second},
		0:                {"3600", "60", "10", time.Second},
		-time.Second:     {"3600", "60", "10", time.Second},
	} {
		t.Run(most.String(), func(t *testing.T) {
			node := newNode(t, false, func(c *config.Config) {
				c.Gateway.NoFetch = true
				c.Ipns.MaxCacheTTL = config.NewOptionalDuration(most)
			})
			names := &withTTLs{unsteadyDNS{to: add(t, node, folder(map[string]string{"a.txt": "<a>"}))}}
			g := start(t, Options{Node: node, Sites: new(shop), PublicHost: "public.test",
				WrapNames: func(namesys.NameSystem) namesys.NameSystem { return names }})
			for _, at := range []string{"127.0.0.1/ipns/" + key, key + ".ipns.localhost", "site.test",
				"site-test.ipns.localhost", "127.0.0.1/ipns/site.test", "public.test"} {
				g.expect(t, at+"/a.txt", "<a>", "public, max-age="+want.record+"\n")
				g.expect(t, at+"/a.txt?format=raw", "public, max-age="+want.record+"\n")
			}
			g.expect(t, "unknown.test/a.txt", "<a>", "public, max-age="+want.unknown+"\n")
			for _, at := range []string{"shop.test", "my-shop.ipns.localhost", "127.0.0.1/ipns/my-shop"} {
				g.expect(t, at+"/a.txt", "<a>", "max-age=0, s-maxage="+want.published+", must-revalidate")
			}
			g.expect(t, "127.0.0.1"+names.to.String()+"/a.txt", "max-age=29030400, immutable")
			if got := g.active.Load().public.interval; got != want.lookups {
				t.Errorf("the public host is looked up every %s, want %s", got, want.lookups)
			}
		})
	}
}
