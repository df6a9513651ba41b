package gateway

import (
	"bytes"
	"context"
	"io"
	"log/slog"
	"net"
	"net/http"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ipfs/boxo/files"

	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/internal/gatewayconf"
	"github.com/underlay/underlay/internal/traffic"
	"github.com/underlay/underlay/test/testkit"
)

func openMeter(t testing.TB, l traffic.Limits) *traffic.Meter {
	m := traffic.Open(t.Context(), traffic.Options{Limits: l,
		File: filepath.Join(t.TempDir(), "traffic.json"), Logger: slog.New(slog.DiscardHandler)})
	t.Cleanup(func() { testkit.Must(t, m.Close()) })
	return m
}

// privateZeros returns links that send a number of bytes without announcing it.
func privateZeros(size int) map[string]http.Handler {
	return map[string]http.Handler{gatewayconf.PrivatePath + "test/": http.HandlerFunc(
		func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write(make([]byte, size)) })}
}

// onWire returns all bytes that a server sends for a request.
func onWire(t *testing.T, g *running, request string) ([]byte, error) {
	conn, err := net.Dial("tcp", g.Addr().String())
	testkit.Must(t, err)
	defer conn.Close()
	_, err = io.WriteString(conn, request+"\r\nHost: 127.0.0.1\r\nConnection: close\r\n\r\n")
	testkit.Must(t, err)
	return io.ReadAll(conn)
}

func TestTrafficCountsWhatIsSent(t *testing.T) {
	node := newNode(t, false, nil)
	tree, _ := site()
	root := add(t, node, tree)
	m := openMeter(t, traffic.Limits{Monthly: 1e12})
	g := start(t, Options{Node: node, Traffic: m, Private: privateZeros(5000)})
	for _, request := range []string{"GET ROOT/index.html HTTP/1.1", "GET ROOT/large.bin HTTP/1.1",
		"HEAD ROOT/large.bin HTTP/1.1", "GET ROOT/large.bin HTTP/1.1\r\nRange: bytes=5-9",
		"GET ROOT/docs HTTP/1.1", "GET ROOT/docs/ HTTP/1.1", "GET ROOT/docs?format=car HTTP/1.1",
		"GET ROOT/none HTTP/1.1", "GET ROOT/none HTTP/1.1\r\nAccept: text/html", "GET / HTTP/1.1",
		"HEAD / HTTP/1.1", "GET " + routingPath + "providers/" + root.RootCid().String() + " HTTP/1.1",
		"GET " + gatewayconf.PrivatePath + "test/secret?token=secret HTTP/1.1",
	} {
		for range 2 { // the second response may come from memory
			before := m.Level().Sent
			sent, err := onWire(t, g, strings.Replace(request, "ROOT", root.String(), 1))
			testkit.Must(t, err)
			// Private links get their cache headers after the meter.
			if off := int(m.Level().Sent-before) - len(sent); off < -300 || off > 150 {
				t.Errorf("%q: %d bytes were sent, and the count differs by %d", request, len(sent), off)
			}
		}
	}
	var roots []string
	for _, u := range m.Usage(10).Roots {
		roots = append(roots, u.Name)
	}
	want := root.RootCid().String() + " 127.0.0.1 share links " + routingPath
	if got := strings.Join(roots, " "); len(got) != len(want) || roots[0] != root.RootCid().String() {
		t.Errorf("roots: %s, want %s", got, want)
	}
}

// No large response escapes the count.
func TestUncountedResponsesAreSmall(t *testing.T) {
	m := openMeter(t, traffic.Limits{Monthly: 1e12})
	g := start(t, Options{Node: newNode(t, false, nil), Traffic: m})
	probe := inlineCID(t, cid.Raw, make([]byte, 20)).String()
	for _, request := range []string{"GET " + strings.Repeat("/a", 300) + " HTTP/1.1",
		"GET /ipfs/bafkqa1 HTTP/1.1", "GET /ipfs/" + probe + " HTTP/1.1",
		"GET /ipfs/" + probe + " HTTP/1.1\r\nRange: bytes=0-0,2-2,4-4,6-6,8-8,10-10,12-12,14-14"} {
		before := m.Level().Sent
		sent, err := onWire(t, g, request+"\r\nAccept: text/html")
		if uncounted := len(sent) - int(m.Level().Sent-before); uncounted > 1500 || err != nil {
			t.Errorf("%.40q: %d bytes were not counted: %v", request, uncounted, err)
		}
	}
}

func TestSpentAllowanceAbortsEveryKindOfResponse(t *testing.T) {
	node := newNode(t, false, nil)
	root := add(t, node, files.NewBytesFile(testkit.Noise(0, 1<<20))).String()
	m := openMeter(t, traffic.Limits{})
	g := start(t, Options{Node: node, Traffic: m, Private: privateZeros(1 << 20)})
	monthly := uint64(0)
	refill := func() { // by less than the file
		monthly += 3e6
		m.Set(traffic.Limits{Monthly: monthly})
	}
	for _, path := range []string{root, root, root + "?format=car", root + "?format=tar",
		gatewayconf.PrivatePath + "test/"} {
		for _, ofHTTP2 := range []bool{false, true} {
			refill()
			transport := withProtocol(&http.Transport{}, ofHTTP2)
			status, n, err := fetch(t.Context(), transport, g.url+path, "Range", "bytes=0-")
			if transport.CloseIdleConnections(); status/100 != 2 || err == nil {
				t.Errorf("%s, HTTP/2 %t: status %d, %d bytes, %v", path, ofHTTP2, status, n, err)
			}
		}
	}
	refill()
	if sent, err := onWire(t, g, "GET "+root+"?format=car HTTP/1.0"); err == nil {
		t.Errorf("HTTP/1.0: %d bytes look complete", len(sent))
	}
}

func TestWhoPassesASpentAllowance(t *testing.T) {
	node := newNode(t, false, nil)
	file := add(t, node, files.NewBytesFile([]byte("content"))).String()
	m := openMeter(t, traffic.Limits{Monthly: 1e7})
	g := start(t, Options{Node: node, Traffic: m, Private: privateZeros(1),
		Trust:  Trust{Proxies: prefixes("127.0.0.0/8"), Headers: []string{"X-Forwarded-For"}},
		Access: Access{Addresses: prefixes("192.0.2.0/24"), Origins: []string{"https://app.test"}}})
	ask(t, "GET", g.url+file) // caches it
	for level, class := range []traffic.Class{traffic.WithoutKey, traffic.WithKey} {
		for f := m.Begin(traffic.Recipient{Class: class}); f.Take(t.Context(), 1000) == nil; {
		}
		for _, c := range []struct {
			request string // the method, the path, and a header's name and value
			status  [2]int // with a fifth left, and at zero
		}{
			{"GET " + file, [2]int{429, 429}},
			{"GET " + file + " Accept text/html", [2]int{429, 429}},
			{"GET " + file + " Origin https://app.test", [2]int{429, 429}},
			{"GET " + file + " X-Gateway-Key wrong", [2]int{429, 429}},
			{"GET " + file + " X-Gateway-Key " + validKey, [2]int{200, 429}},
			{"GET " + file + " X-Forwarded-For 192.0.2.7", [2]int{200, 429}},
			{"GET " + gatewayconf.PrivatePath + "test/", [2]int{429, 429}},
			{"GET " + routingPath + "providers/bafkqaaa", [2]int{429, 429}},
			{"GET /ipfs/bafkqaaa Host website.test", [2]int{429, 429}},
			{"GET /ipfs/bafkqaaa", [2]int{200, 200}},
			{"GET /healthz", [2]int{200, 200}},
			{"GET /readyz", [2]int{200, 200}},
			{"OPTIONS " + file, [2]int{200, 200}},
		} {
			words := strings.Fields(c.request)
			got := ask(t, words[0], g.url+words[1], words[2:]...)
			if got.StatusCode != c.status[level] {
				t.Errorf("level %d, %s: %s", level, c.request, got.Status)
			} else if got.StatusCode == 429 && (len(got.body) > 100 || len(got.Header["Retry-After"]) != 1 ||
				!strings.Contains(got.Header.Get("Cache-Control"), "no-store")) {
				t.Errorf("level %d, %s: %v %s", level, c.request, got.Header, got.body)
			}
		}
	}
}

func withProtocol(transport *http.Transport, ofHTTP2 bool) *http.Transport {
	transport.Protocols = new(http.Protocols)
	transport.Protocols.SetUnencryptedHTTP2(ofHTTP2)
	transport.Protocols.SetHTTP1(!ofHTTP2)
	return transport
}

// fetch downloads a URL. The status is 0 if no header arrives.
func fetch(ctx context.Context, transport *http.Transport, url string,
	header ...string) (status int, n int64, err error) {
	req, _ := http.NewRequestWithContext(ctx, "GET", url, nil)
	for i := 0; i < len(header); i += 2 {
		req.Header.Set(header[i], header[i+1])
	}
	res, err := transport.RoundTrip(req)
	if err != nil {
		return 0, 0, err
	}
	defer res.Body.Close()
	n, err = io.Copy(io.Discard, res.Body)
	return res.StatusCode, n, err
}

// Each response waits for each of its pieces far longer than any timeout, and keeps its slot while
// other requests want one.
func TestWaitForTheRateIsNoStall(t *testing.T) {
	node := newNode(t, false, nil)
	large := add(t, node, files.NewBytesFile(testkit.Noise(0, 20<<10))).String()
	small := add(t, node, files.NewBytesFile(testkit.Noise(1, 3<<10))).String()
	for _, ofHTTP2 := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			const url = "http://127.0.0.1"
			m := openMeter(t, traffic.Limits{})
			transport := withProtocol(startOnPipes(t, Options{Node: node, Traffic: m,
				Limits: Limits{MinSendRate: 4096, MaxReadPause: time.Second, RetrievalTimeout: time.Second,
					MaxConcurrentRequests: 2, MaxRequestDuration: 6 * time.Hour}}).Transport(), ofHTTP2)
			defer transport.CloseIdleConnections()
			for _, path := range []string{large, small} { // caches them
				_, _, _ = fetch(t.Context(), transport, url+path)
			}
			m.Set(traffic.Limits{Rate: 10})
			var downloads sync.WaitGroup
			for _, path := range []string{large, small, large + "?format=car", small + "?format=raw"} {
				downloads.Go(func() {
					if status, n, err := fetch(t.Context(), transport, url+path); status != 200 || err != nil {
						t.Errorf("%s, HTTP/2 %t: status %d, %d bytes, %v", path, ofHTTP2, status, n, err)
					}
				})
			}
			time.Sleep(time.Minute)
			if status, _, _ := fetch(t.Context(), transport, url+small+"?format=tar"); status != 429 {
				t.Errorf("a request without a slot got %d", status)
			}
			downloads.Wait()
		})
	}
}

func TestStalledReaderIsDroppedUnderARate(t *testing.T) {
	node := newNode(t, false, nil)
	for size, read := range map[int]int{1 << 20: 50_000, 100: 0} {
		file := add(t, node, files.NewBytesFile(testkit.Noise(0, size))).String()
		synctest.Test(t, func(t *testing.T) {
			m := openMeter(t, traffic.Limits{Rate: 10_000})
			conn := startOnPipes(t, Options{Node: node, Traffic: m,
				Limits: Limits{MinSendRate: 4096}}).Dial()
			other := m.Begin(traffic.Recipient{}) // makes the first piece wait
			testkit.Must(t, other.Take(t.Context(), 500))
			_, err := io.WriteString(conn, "GET "+file+" HTTP/1.1\r\nHost: 127.0.0.1\r\n"+
				"Connection: close\r\n\r\n")
			testkit.Must(t, err)
			_, err = io.ReadFull(conn, make([]byte, read))
			testkit.Must(t, err)
			time.Sleep(2 * time.Minute)
			if rest, _ := io.ReadAll(conn); len(rest) > 0 {
				t.Errorf("%d more bytes of %d arrived", len(rest), size)
			}
		})
	}
}

// One client's downloads hold all slots and wait for the rate. Another client's page gets a slot,
// and half of the rate.
func TestPageLoadsBesidePacedDownloads(t *testing.T) {
	node := newNode(t, false, nil)
	large := add(t, node, files.NewBytesFile(testkit.Noise(0, 3<<20))).String()
	page := add(t, node, files.NewBytesFile(bytes.Repeat([]byte{0}, 100_000))).String()
	m := openMeter(t, traffic.Limits{Rate: 200_000})
	g := start(t, Options{Node: node, Traffic: m, Limits: Limits{MaxConcurrentRequests: 8},
		Trust: Trust{Proxies: prefixes("127.0.0.0/8"), Headers: []string{"X-Forwarded-For"}}})
	transport := &http.Transport{}
	defer transport.CloseIdleConnections()
	for range 8 {
		res, err := (&http.Client{Transport: transport}).Get(g.url + large + "?format=car")
		testkit.Must(t, err)
		defer res.Body.Close()
	}
	status, n, err := fetch(t.Context(), transport, g.url+page, "X-Forwarded-For", "192.0.2.7")
	if status != 200 || n != 100_000 || err != nil {
		t.Errorf("status %d, %d bytes, %v", status, n, err)
	}
}

// discardWriter is a response that costs nothing.
type discardWriter http.Header

func (d discardWriter) Header() http.Header       { return http.Header(d) }
func (discardWriter) WriteHeader(int)             {}
func (discardWriter) Write(b []byte) (int, error) { return len(b), nil }

func TestAllocationsOfTheMeter(t *testing.T) {
	node := newNode(t, false, nil)
	file := add(t, node, files.NewBytesFile(testkit.Noise(0, 1<<20))).String()
	ofCachedHit := func(m *traffic.Meter) float64 {
		handler := start(t, Options{Node: node, Traffic: m}).active.Load().handler
		r, _ := http.NewRequestWithContext(t.Context(), "GET", "http://127.0.0.1"+file, nil)
		r.RemoteAddr = "127.0.0.1:1"
		return testing.AllocsPerRun(200, func() { handler.ServeHTTP(discardWriter{}, r) })
	}
	without := ofCachedHit(nil)
	if idle := ofCachedHit(openMeter(t, traffic.Limits{})); idle > without {
		t.Errorf("an idle meter adds %v", idle-without)
	}
	if with := ofCachedHit(openMeter(t, traffic.Limits{Monthly: 1e15})); with > without+2 {
		t.Errorf("an allowance adds %v", with-without)
	}
}
