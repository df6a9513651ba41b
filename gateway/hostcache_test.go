package gateway

import (
	"reflect"
	"testing"

	"github.com/underlay/underlay/gateway/policy"
)

// A cached file of a name needs no lookup, and has the header of an uncached one. It is not served
// after a change, a denial, or while the peer may have missed a change.
func TestCachedFilesOfAName(t *testing.T) {
	s := newShop(t)
	for host, base := range map[string]string{"shop.test": "", "my-shop.ipns.localhost:8080": "",
		"127.0.0.1": "/ipns/shop.test", "127.0.0.2": "/ipns/my-shop"} {
		const file = "/a%20b/c+d.png"
		s.publish(t, folder(map[string]string{"a b/c+d.png": host}), version{Preview: true})
		first := ask(t, "GET", s.url+base+file, "Host", host)
		before := s.lookups.Load()
		second := ask(t, "GET", s.url+base+file, "Host", host)
		if n := s.lookups.Load() - before; n != 0 {
			t.Errorf("%s: %d lookups for a cached file", host, n)
		}
		first.Header.Del("Date")
		second.Header.Del("Date")
		if !reflect.DeepEqual(first.Header, second.Header) || string(second.body) != host {
			t.Errorf("%s: first %v\nthen %v %s", host, first.Header, second.Header, second.body)
		}

		s.behind.Store(true)
		s.expect(t, host+base+file, host)
		if s.lookups.Load() == before {
			t.Errorf("%s: a peer without a lease did not resolve the name", host)
		}
		s.behind.Store(false)

		s.publish(t, folder(map[string]string{"a b/c+d.png": "<next>"}), version{})
		s.expect(t, host+base+file, "<next>", "!noindex")
		for _, c := range []struct {
			rules []policy.Entry
			want  string
		}{{[]policy.Entry{{Rule: "/ipns/shop.test"}}, "410 Gone"}, {nil, "<next>"}} {
			if err := s.policy.SetEntries(c.rules); err != nil {
				t.Fatal(err)
			}
			s.expect(t, host+base+file, c.want)
		}
		s.current.Store(nil)
		s.expect(t, host+base+file, "410 Gone")
	}
}
