package link

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/host"
	manet "github.com/multiformats/go-multiaddr/net"

	"github.com/underlay/underlay/test/fuzztest"
	"github.com/underlay/underlay/test/testkit"
)

// listen calls reply with every connection, and closes the connection afterwards.
func listen(t testing.TB, reply func(net.Conn)) (hostport string) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	var all sync.WaitGroup
	all.Go(func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			all.Go(func() {
				defer c.Close()
				reply(c)
			})
		}
	})
	t.Cleanup(func() {
		l.Close()
		all.Wait()
	})
	return l.Addr().String()
}

// hostport returns where a host listens.
func hostport(t testing.TB, h host.Host) string {
	t.Helper()
	addr, err := manet.ToNetAddr(h.Addrs()[0])
	if err != nil {
		t.Fatal(err)
	}
	return addr.String()
}

func TestIdentify(t *testing.T) {
	h := newHost(t)
	addr := hostport(t, h)
	id, err := Identify(t.Context(), addr, testkit.Key(t), NewSecrets(testSecret))
	if err != nil || id != h.ID() {
		t.Errorf("learned %s, %v; want %s", id, err, h.ID())
	}
}

// The test repeats the handshake, because another secret makes random data of the reply.
func TestIdentifyWithAnotherSecret(t *testing.T) {
	addr := hostport(t, newHost(t))
	key := testkit.Key(t)
	for range 50 {
		id, err := Identify(t.Context(), addr, key, NewSecrets(bytes.Repeat([]byte{2}, 32)))
		if !errors.Is(err, ErrSecretDiffers) || id != "" {
			t.Fatalf("learned %q, %v", id, err)
		}
		if !strings.Contains(err.Error(), addr) {
			t.Fatalf("the error does not name %s: %v", addr, err)
		}
	}
}

func TestIdentifyFromSomethingElse(t *testing.T) {
	bad := "HTTP/1.1 400 Bad Request\r\nContent-Type: text/plain; charset=utf-8\r\nConnection: " +
		"close\r\n\r\n400 Bad Request"
	for _, r := range []struct {
		name    string
		addr    string
		differs bool
	}{
		{"a web server", listen(t, func(c net.Conn) {
			_, _ = c.Read(make([]byte, 1))
			_, _ = io.WriteString(c, bad)
		}), true},
		{"says a word and hangs up", listen(t, func(c net.Conn) {
			_, _ = io.WriteString(c, "220 hello\r\n")
		}), false},
		{"hangs up", listen(t, func(net.Conn) {}), false},
		{"hears us out and hangs up", listen(t, func(c net.Conn) {
			_, _ = c.Read(make([]byte, 4096))
		}), false},
		{"nobody", testkit.FreeAddr(t), false},
		{"no address", "127.0.0.1", false},
	} {
		t.Run(r.name, func(t *testing.T) {
			_, err := Identify(t.Context(), r.addr, testkit.Key(t), NewSecrets(testSecret))
			if err == nil || errors.Is(err, ErrSecretDiffers) != r.differs {
				t.Errorf("error is %v; want that secrets differ: %t", err, r.differs)
			}
		})
	}
}

func TestIdentifyGivesUpOnSilence(t *testing.T) {
	addr := listen(t, func(c net.Conn) { _, _ = io.Copy(io.Discard, c) })
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	if _, err := Identify(ctx, addr, testkit.Key(t), NewSecrets(testSecret)); err == nil ||
		errors.Is(err, ErrSecretDiffers) {
		t.Errorf("error is %v", err)
	}
}

func TestIdentifyNeedsAProperSecret(t *testing.T) {
	addr := hostport(t, newHost(t))
	if _, err := Identify(t.Context(), addr, testkit.Key(t), NewSecrets([]byte("short"))); err == nil {
		t.Error("a short secret is accepted")
	}
}

// FuzzMultistreamHeader checks that a wrong multistream header is refused.
func FuzzMultistreamHeader(f *testing.F) {
	fuzztest.Add(f, []byte(multistreamHeader+"\x07/noise\n"))
	fuzztest.Add(f, []byte("HTTP/1.1 400 Bad Request"))
	f.Fuzz(func(t *testing.T, raw []byte) {
		if err := selectNoise(cannedConn{in: bytes.NewReader(raw)}); !bytes.HasPrefix(raw,
			[]byte(multistreamHeader)) && err == nil {
			t.Errorf("%q passes for a peer with our secret", raw)
		} else if len(raw) >= len(multistreamHeader) &&
			!bytes.HasPrefix(raw, []byte(multistreamHeader)) &&
			!errors.Is(err, ErrSecretDiffers) {
			t.Errorf("%q is answered with %v", raw, err)
		}
	})
}

// cannedConn is a connection with fixed input. It discards all output.
type cannedConn struct {
	net.Conn
	in io.Reader
}

func (c cannedConn) Read(b []byte) (int, error)  { return c.in.Read(b) }
func (c cannedConn) Write(b []byte) (int, error) { return len(b), nil }
