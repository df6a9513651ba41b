package limits

import (
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"strings"
	"testing"
	"time"

	"go.uber.org/goleak"
)

// stuck waits for content that never arrives, like the content handler, and reports its start.
func stuck(entered chan<- struct{}) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		entered <- struct{}{}
		<-r.Context().Done()
		w.Header().Set("Etag", "of-the-content")
		http.Error(w, r.Context().Err().Error(), http.StatusInternalServerError)
	})
}

// ask sends a request to a server and returns the response with its body, or the error that
// interrupted it.
func ask(t testing.TB, url string) (*http.Response, string, error) {
	t.Helper()
	return askThrough(&http.Transport{}, url)
}

func askThrough(transport *http.Transport, url string) (*http.Response, string, error) {
	defer transport.CloseIdleConnections()
	res, err := (&http.Client{Transport: transport}).Get(url)
	if err != nil {
		return nil, "", err
	}
	defer res.Body.Close()
	body, err := io.ReadAll(res.Body)
	return res, string(body), err
}

func TestResponseThatIsTooLong(t *testing.T) {
	s := httptest.NewServer(withLimits(bounds{MaxResponseSize: 10}).Concurrency(
		http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			for part := range strings.SplitSeq(r.URL.Path[1:], "-") {
				if _, err := io.WriteString(w, part); err != nil {
					return
				}
				_ = http.NewResponseController(w).Flush()
			}
		})))
	defer s.Close()
	if _, body, err := ask(t, s.URL+"/01234-56789"); err != nil || body != "0123456789" {
		t.Errorf("as long as allowed: %q, %v", body, err)
	}
	if res, _, err := ask(t, s.URL+"/01234-56789-x"); err == nil {
		t.Errorf("longer, looks complete: %v", res)
	}
	if res, _, err := ask(t, s.URL+"/0123456789x"); err != nil || res.StatusCode != 410 {
		t.Errorf("too long from the start: %v %v", res, err)
	}
}

func places(n int) *Options { return withLimits(bounds{MaxConcurrentRequests: n}) }

func TestRequestsWithoutProgressArePreempted(t *testing.T) {
	entered := make(chan struct{}, 1)
	waits := stuck(entered)
	h := newLimiter(places(2), 0, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/here" {
			_, _ = io.WriteString(w, "here")
			return
		}
		waits.ServeHTTP(w, r)
	}))
	s := httptest.NewServer(h)
	defer s.Close()
	first := make(chan *http.Response, 3)
	for range 2 {
		go func() { res, _, _ := ask(t, s.URL+"/nowhere"); first <- res }()
		<-entered
	}
	if res, body, err := ask(t, s.URL+"/here"); err != nil || body != "here" {
		t.Errorf("while all places are taken: %v %q %v", res, body, err)
	}
	if res := <-first; res == nil || res.StatusCode != 503 || res.Header.Get("Retry-After") == "" {
		t.Errorf("the request that gave way: %v", res)
	}
	s.CloseClientConnections()
}

// A client with few requests is served at once while others hold all slots, however new their
// requests are.
func TestPlacesAreShared(t *testing.T) {
	ended := make(map[*slot]error)
	places := &slots{capacity: 10, stallTimeout: time.Hour}
	now := time.Now()
	take := func(client string, age time.Duration) *slot {
		var one *slot
		one = places.take(netip.MustParseAddr(client), func(err error) { ended[one] = err },
			errors.New("gives way"))
		if one != nil {
			one.progress.Store(now.Add(-age).UnixNano())
		}
		return one
	}
	var greedy []*slot
	for i := range 7 {
		greedy = append(greedy, take("192.0.2.1", time.Duration(i+10)*time.Minute))
	}
	for range 3 {
		take("192.0.2.2", 50*time.Minute)
	}
	if take("192.0.2.1", 0) != nil {
		t.Error("the client with the most slots gets another one")
	}
	first := take("192.0.2.3", 0)
	if first == nil || len(ended) != 1 || ended[greedy[6]] == nil {
		t.Fatalf("a new client gets %v, %d give way", first, len(ended))
	}
	for range 2 {
		if take("192.0.2.3", 0) == nil {
			t.Error("a client does not get its share")
		}
	}
	if len(ended) != 3 || places.taken.Len() != 10 || places.preempted != 3 {
		t.Errorf("%d have given way, %d places are taken, %d leave", len(ended), places.taken.Len(),
			places.preempted)
	}
	for one := range ended {
		places.release(one)
	}
	places.release(first)
	if places.preempted != 0 || places.taken.Len() != 9 || places.clients[first.client].slots != 2 {
		t.Errorf("%d leave, %d are taken, %d by one client", places.preempted, places.taken.Len(),
			places.clients[first.client].slots)
	}
}

// A response without a reader keeps its slot only until another request needs it.
func TestReaderWithoutProgressIsPreempted(t *testing.T) {
	ended := make(chan error, 1)
	writes := streams(ended)
	h := newLimiter(places(1), 0, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/here" {
			_, _ = io.WriteString(w, "here")
			return
		}
		writes.ServeHTTP(w, r)
	}))
	s := httptest.NewServer(h)
	defer s.Close()
	transport := &http.Transport{}
	defer transport.CloseIdleConnections()
	unread, err := (&http.Client{Transport: transport}).Get(s.URL + "/stream")
	if err != nil {
		t.Fatal(err)
	}
	defer unread.Body.Close()
	if res, body, err := ask(t, s.URL+"/here"); err != nil || body != "here" {
		t.Errorf("%v %q %v", res, body, err)
	}
	select {
	case <-ended:
	case <-time.After(20 * time.Second):
		t.Error("the unread response has not ended")
	}
}

// That also applies to a small response, which is sent after its handler has returned.
func TestReaderOfSmallResponseIsPreempted(t *testing.T) {
	h := newLimiter(places(1), 0, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, _ = io.WriteString(w, "here")
	}))
	unread := &unreadWriter{ResponseRecorder: httptest.NewRecorder(), writes: make(chan struct{}),
		woken: make(chan struct{})}
	ended := make(chan struct{})
	go func() { defer close(ended); h.ServeHTTP(unread, httptest.NewRequest("GET", "/", nil)) }()
	<-unread.writes
	other := httptest.NewRecorder()
	h.ServeHTTP(other, httptest.NewRequest("GET", "/", nil))
	if other.Code != 200 || other.Body.String() != "here" {
		t.Errorf("while another reader has the place: %d %q", other.Code, other.Body)
	}
	select {
	case <-ended:
	case <-time.After(20 * time.Second):
		t.Error("the unread answer has not ended")
	}
}

// unreadWriter is a response whose reader takes nothing. A deadline ends its writes.
type unreadWriter struct {
	*httptest.ResponseRecorder
	writes, woken chan struct{}
}

func (u *unreadWriter) Write([]byte) (int, error) {
	close(u.writes)
	<-u.woken
	return 0, os.ErrDeadlineExceeded
}

func (u *unreadWriter) SetWriteDeadline(time.Time) error {
	close(u.woken)
	return nil
}

// A response that its handler cuts does not look complete.
func TestHandlerThatFailsInTheMiddle(t *testing.T) {
	for name, size := range map[string]int{"nothing was sent": 100,
		"the beginning was sent": 2 * maxBuffered} {
		s := httptest.NewServer(newLimiter(places(1), time.Hour,
			http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				w.Header().Set("Etag", `"whole"`)
				_, _ = w.Write(make([]byte, size))
				Abort(r.Context(), http.StatusBadGateway, errors.New("broken"))
			})))
		res, _, err := ask(t, s.URL)
		switch {
		case size > maxBuffered && err == nil:
			t.Errorf("%s: the answer looks complete", name)
		case size <= maxBuffered && (err != nil || res.StatusCode != http.StatusBadGateway ||
			res.Header.Get("Etag") != ""):
			t.Errorf("%s: %v, %v", name, res, err)
		}
		s.Close()
	}
}

func TestAllPlacesTaken(t *testing.T) {
	before := goleak.IgnoreCurrent()
	entered := make(chan struct{}, 1)
	s := httptest.NewServer(newLimiter(places(1), time.Hour, stuck(entered)))
	gone := make(chan error, 1)
	transport := &http.Transport{}
	go func() {
		res, err := (&http.Client{Transport: transport}).Get(s.URL)
		if err == nil {
			err = res.Body.Close()
		}
		gone <- err
	}()
	<-entered
	if res, _, err := ask(t, s.URL); err != nil || res.StatusCode != 429 ||
		res.Header.Get("Retry-After") == "" {
		t.Errorf("%v %v", res, err)
	}
	s.CloseClientConnections()
	<-gone
	s.Close()
	transport.CloseIdleConnections()
	goleak.VerifyNone(t, before)
}

func BenchmarkLayers(b *testing.B) {
	o := unlimited()
	o.ClientRate, o.ClientBurst, o.ClientRequests = 1e9, 1e9, 64
	o.MinSendRate, o.MaxReadPause = 4096, 30*time.Second
	o.MaxConcurrentRequests, o.RetrievalTimeout, o.MaxRequestDuration = 1024, 30*time.Second, time.Hour
	body := make([]byte, 4096)
	bare := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { _, _ = w.Write(body) })
	for name, h := range map[string]http.Handler{
		"bare":    bare,
		"clients": o.Clients(bare),
		"both":    o.Clients(o.Concurrency(bare)),
	} {
		b.Run(name, func(b *testing.B) {
			r := httptest.NewRequest("GET", "/ipfs/x", nil)
			r.Header.Set("From", "192.0.2.1")
			w := &sink{header: make(http.Header)}
			b.ReportAllocs()
			for b.Loop() {
				h.ServeHTTP(w, r)
			}
		})
	}
}

// sink is a response that costs nothing.
type sink struct{ header http.Header }

func (s *sink) Header() http.Header              { return s.header }
func (s *sink) Write(b []byte) (int, error)      { return len(b), nil }
func (s *sink) WriteHeader(int)                  {}
func (s *sink) SetWriteDeadline(time.Time) error { return nil }
func (s *sink) SetReadDeadline(time.Time) error  { return nil }
