package link

import (
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/metrics"

	"github.com/underlay/underlay/test/testkit"
)

func TestListenAddr(t *testing.T) {
	for _, r := range []struct{ in, want string }{
		{"127.0.0.1:9096", "/ip4/127.0.0.1/tcp/9096"},
		{":9096", "/ip4/0.0.0.0/tcp/9096 /ip6/::/tcp/9096"},
		{"0.0.0.0:9096", "/ip4/0.0.0.0/tcp/9096"},
		{"[::1]:9096", "/ip6/::1/tcp/9096"},
		{"[::]:9096", "/ip4/0.0.0.0/tcp/9096 /ip6/::/tcp/9096"},
		{"127.0.0.1:0", "/ip4/127.0.0.1/tcp/0"},
		{"127.0.0.1", ""},
		{"127.0.0.1:port", ""},
		{"127.0.0.1:70000", ""},
	} {
		t.Run(r.in, func(t *testing.T) {
			addrs, err := listenAddrs(r.in)
			if r.want == "" {
				if err == nil {
					t.Errorf("accepted as %s", addrs)
				}
				return
			}
			if got := strings.Trim(fmt.Sprint(addrs), "[]"); err != nil || got != r.want {
				t.Errorf("got %v, %v; want %s", got, err, r.want)
			}
		})
	}
	addrs, err := listenAddrs("localhost:9096")
	if err != nil || len(addrs) != 1 || !strings.HasSuffix(addrs[0].String(), "/tcp/9096") ||
		!strings.HasPrefix(addrs[0].String(), "/ip") {
		t.Errorf("a name gives %v, %v", addrs, err)
	}
}

func TestDialAddr(t *testing.T) {
	for _, r := range []struct{ in, want string }{
		{"192.0.2.7:9096", "/ip4/192.0.2.7/tcp/9096"},
		{"[2001:db8::7]:9096", "/ip6/2001:db8::7/tcp/9096"},
		{"peer-1.example:9096", "/dns/peer-1.example/tcp/9096"},
		{"localhost:9096", "/dns/localhost/tcp/9096"},
		{"peer-1", ""},
		{"", ""},
		{":9096", ""},
		{"peer-1:", ""},
		{"peer-1:port", ""},
		{"peer-1:70000", ""},
		{"2001:db8::7:9096", ""},
		{"a/b:9096", ""},
	} {
		t.Run(r.in, func(t *testing.T) {
			addr, err := DialAddr(r.in)
			if r.want == "" {
				if err == nil || !strings.Contains(err.Error(), `"`+r.in+`"`) {
					t.Errorf("got %v, %v; want an error that names it", addr, err)
				}
				return
			}
			if err != nil || addr.String() != r.want {
				t.Errorf("got %v, %v; want %s", addr, err, r.want)
			}
		})
	}
}

func TestHostListensOnBothFamilies(t *testing.T) {
	port := strconv.Itoa(testkit.FreePort(t))
	open := func() (host.Host, error) {
		return OpenHost(HostOptions{Listen: "[::]:" + port, Key: testkit.Key(t),
			Secrets:   NewSecrets(testSecret),
			Bandwidth: metrics.NewBandwidthCounter()})
	}
	h, err := open()
	if err != nil {
		t.Fatal(err)
	}
	for _, ip := range []string{"127.0.0.1", "::1"} {
		id, err := Identify(t.Context(), net.JoinHostPort(ip, port), testkit.Key(t),
			NewSecrets(testSecret))
		if err != nil || id != h.ID() {
			t.Errorf("the host at %s: %v, %v", ip, id, err)
		}
	}
	h.Close()
	for _, network := range []string{"tcp4", "tcp6"} {
		taken, err := net.Listen(network, ":"+port)
		if err != nil {
			t.Fatal(err)
		}
		if h, err := open(); err == nil || !strings.Contains(err.Error(), "in use") {
			t.Errorf("with the port of %s in use: %v", network, err)
			if err == nil {
				h.Close()
			}
		}
		taken.Close()
	}
}

func TestHostAnnouncesOnlyWhatItIsTold(t *testing.T) {
	h, err := OpenHost(HostOptions{Listen: "127.0.0.1:0",
		Announce: []string{"peer.example:1", "[2001:db8::7]:2"}, Key: testkit.Key(t),
		Secrets: NewSecrets(testSecret), Bandwidth: metrics.NewBandwidthCounter()})
	if err != nil {
		t.Fatal(err)
	}
	defer h.Close()
	var got []string
	for _, a := range h.Addrs() {
		got = append(got, a.String())
	}
	slices.Sort(got)
	if want := []string{"/dns/peer.example/tcp/1", "/ip6/2001:db8::7/tcp/2"}; !slices.Equal(
		got, want) {
		t.Errorf("announced %v, want %v", got, want)
	}
}

func TestOpenHostNamesTheSettingAtFault(t *testing.T) {
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	for _, r := range []struct{ name, listen, announce, says string }{
		{"listen address", "nonsense", "peer:1", "cluster.listen"},
		{"announced address", "127.0.0.1:0", "nonsense", "cluster.announce"},
		{"taken port", taken.Addr().String(), "peer:1", taken.Addr().String()},
	} {
		t.Run(r.name, func(t *testing.T) {
			h, err := OpenHost(HostOptions{Listen: r.listen, Announce: []string{r.announce},
				Key:     testkit.Key(t),
				Secrets: NewSecrets(testSecret), Bandwidth: metrics.NewBandwidthCounter()})
			if err == nil {
				h.Close()
			}
			if err == nil || !strings.Contains(err.Error(), r.says) {
				t.Errorf("error is %v; want %q in it", err, r.says)
			}
		})
	}
}
