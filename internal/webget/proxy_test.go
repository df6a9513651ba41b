package webget

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"net/url"
	"strings"
	"testing"

	"github.com/underlay/underlay/internal/reach"
)

func TestProxyVariables(t *testing.T) {
	for name, value := range map[string]string{"HTTP_PROXY": "http://plain.invalid",
		"HTTPS_PROXY": "http://secure.invalid", "NO_PROXY": "near.invalid"} {
		t.Setenv(name, value)
		t.Setenv(strings.ToLower(name), value)
	}
	free := NewClientWithTimeout(nil, DefaultIdleTimeout).Transport.(*http.Transport)
	ruled := NewClient(reach.Rule{}).Transport.(tunnelTransport)
	for target, want := range map[string]string{"http://far.invalid": "http://plain.invalid",
		"https://far.invalid": "http://secure.invalid", "https://a.near.invalid": "<nil>",
		"http://127.0.0.1:9000": "<nil>"} {
		r := httptest.NewRequest(http.MethodGet, target, nil)
		a, _ := free.Proxy(r)
		b, _ := ruled.proxyFor(r.URL)
		if fmt.Sprint(a) != want || fmt.Sprint(b) != want {
			t.Errorf("%s: got the proxies %v and %v, want %s", target, a, b, want)
		}
	}
}

// startProxy returns a proxy whose tunnels all lead to one server, and the requested targets.
func startProxy(t *testing.T, to net.Addr) (*url.URL, chan string) {
	targets := make(chan string, 16)
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		targets <- r.Method + " " + r.Host
		if r.Header.Get("Proxy-Authorization") != "Basic dTpw" {
			w.WriteHeader(http.StatusProxyAuthRequired)
			return
		}
		server, err := net.Dial("tcp", to.String())
		if err != nil {
			t.Error(err)
			return
		}
		client, _, _ := http.NewResponseController(w).Hijack()
		fmt.Fprint(client, "HTTP/1.1 200 OK\r\n\r\n")
		done := make(chan struct{})
		go func() { _, _ = io.Copy(server, client); server.Close(); close(done) }()
		_, _ = io.Copy(client, server)
		client.Close()
		<-done
	}))
	t.Cleanup(proxy.Close)
	return &url.URL{Scheme: "http", Host: proxy.Listener.Addr().String()}, targets
}

func TestProxyIsNoWayAroundTheRule(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if to := r.FormValue("to"); to != "" {
			http.Redirect(w, r, "http://"+to, http.StatusFound)
			return
		}
		fmt.Fprint(w, "from ", r.Host)
	}))
	defer server.Close()
	at := server.Listener.Addr().String()
	named := strings.Replace(at, "127.0.0.1", "localhost", 1)
	other := strings.Replace(at, ".1", ".2", 1)
	allowed := reach.Networks([]netip.Prefix{netip.MustParsePrefix("127.0.0.1/32")})
	for name, c := range map[string]struct {
		rule                   reach.Rule
		target, password, want string
		tunnels                int
	}{
		"allowed name":       {allowed, named, "p", "from " + named, 1},
		"forbidden name":     {reach.Rule{}, named, "p", "not a public address", 0},
		"forbidden address":  {reach.Rule{}, at, "p", "not a public address", 0},
		"forbidden redirect": {allowed, at + "?to=" + other, "p", "not a public address", 1},
		"refused tunnel":     {allowed, at, "wrong", "407", 1},
	} {
		proxy, targets := startProxy(t, server.Listener.Addr())
		proxy.User = url.UserPassword("u", c.password)
		client := newClient(&c.rule, DefaultIdleTimeout,
			func(*url.URL) (*url.URL, error) { return proxy, nil })
		body, err := Get(t.Context(), client, "http://"+c.target, http.Header{})
		got := fmt.Sprint(err)
		if err == nil {
			text, _ := io.ReadAll(body)
			got = string(text)
			body.Close()
		}
		client.CloseIdleConnections()
		if !strings.Contains(got, c.want) || len(targets) != c.tunnels {
			t.Errorf("%s: got %q after %d tunnels, want %+v", name, got, len(targets), c)
		}
		for range len(targets) {
			if target := <-targets; target != "CONNECT "+at {
				t.Errorf("%s: the proxy got %s, and not the checked address", name, target)
			}
		}
	}
}
