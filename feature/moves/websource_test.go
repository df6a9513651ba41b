package moves

import (
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/test/testkit"
)

// outages returns the ways in which a server fails for a moment. Each gets the good response.
func outages() map[string]func(w http.ResponseWriter, good string) {
	status := func(code int) func(http.ResponseWriter, string) {
		return func(w http.ResponseWriter, _ string) {
			w.WriteHeader(code)
			fmt.Fprint(w, `{"error":{"reason":"INTERNAL_SERVER_ERROR"}}`)
		}
	}
	return map[string]func(http.ResponseWriter, string){
		"500": status(500), "502": status(502), "Cloudflare's 524": status(524), "429": status(429),
		"no response": func(http.ResponseWriter, string) { panic(http.ErrAbortHandler) },
		"half a response": func(w http.ResponseWriter, good string) {
			w.Header().Set("Content-Length", strconv.Itoa(len(good)))
			fmt.Fprint(w, good[:len(good)*2/3])
		},
	}
}

// serviceResponse follows the specification of the pinning service API, with one request on a page.
func serviceResponse(req *http.Request, cids []string) string {
	before, err := time.Parse(time.RFC3339, req.FormValue("before"))
	var results []string
	for i, c := range cids { // latest first
		if at := time.Unix(1e9-int64(i), 0); err != nil || at.Before(before) {
			results = append(results, fmt.Sprintf(`{"requestid":"%d","status":"pinned","created":%q,`+
				`"pin":{"cid":%q},"delegates":[]}`, i, at.UTC().Format(time.RFC3339), c))
		}
	}
	return fmt.Sprintf(`{"count":%d,"results":[%s]}`, len(results),
		strings.Join(results[:min(1, len(results))], ","))
}

// Every source survives every outage. Its address has a query, which each request must keep.
func surviveOutages(t *testing.T, r *rig) {
	var moves []string
	for name, fail := range outages() {
		for _, kind := range []string{api.MoveService, api.MoveCluster, api.MoveFile} {
			cids := []string{testkit.BlockCID(name + kind), testkit.BlockCID(kind + name)}
			list := fmt.Sprintf("{\"cid\":%q}\n{\"cid\":%q}\n", cids[0], cids[1])
			var failed atomic.Bool
			url := serveHTTP(t, func(w http.ResponseWriter, req *http.Request) {
				w.Header().Set("Connection", "close") // or else net/http would repeat some requests itself
				good, mayFail := list, true
				switch {
				case req.FormValue("key") != "a/b":
					w.WriteHeader(http.StatusForbidden)
				case req.URL.Path == "/v1/peers":
					good, mayFail = "", false
				case req.URL.Path == "/v1/pins":
					good, mayFail = serviceResponse(req, cids), req.FormValue("before") != ""
				}
				if mayFail && !failed.Swap(true) {
					fail(w, good)
					return
				}
				fmt.Fprint(w, good)
			})
			moves = append(moves, r.start(t, api.MoveRequest{From: url + "/v1/?key=a%2Fb", Kind: kind,
				DryRun: true}), name)
		}
	}
	for i := 0; i < len(moves); i += 2 {
		got := r.await(t, moves[i], api.MoveStatus.Ended)
		if got.State != api.MoveDone || got.Pins != 2 || got.Refused != 0 {
			t.Errorf("%s, %s: %s with %d pins: %s %v", got.Kind, moves[i+1], got.State, got.Pins,
				got.Error, got.Problems)
		}
	}
}

// A CAR file survives the same outages, from a gateway, from a list, and as the source itself.
func downloadThroughOutages(t *testing.T, r *rig) {
	for name, fail := range outages() {
		for _, way := range []string{"gateway", "list", "source"} {
			// A gateway is not asked again after a timeout. surviveOutages has the statuses of files.
			if name == "Cloudflare's 524" || way != "gateway" && name != "half a response" {
				continue
			}
			text := strings.Repeat(name+way, 50)
			var failed atomic.Bool
			url := serveHTTP(t, func(w http.ResponseWriter, _ *http.Request) {
				if car := string(testkit.TextCAR(text)); failed.Swap(true) {
					fmt.Fprint(w, car)
				} else {
					fail(w, car)
				}
			})
			q := map[string]api.MoveRequest{
				"gateway": {List: testkit.BlockCID(text), Gateways: []string{url}, Patience: "1s"},
				"list":    {List: url + "/a.car", DryRun: true},
				"source":  {From: url + "/a.car", DryRun: true},
			}[way]
			if got := r.finish(t, q); got.Pins != 1 || got.Bytes != uint64(len(text)) {
				t.Errorf("%s, %s: got %+v", way, name, got)
			}
		}
	}
}

// A gateway that keeps failing does not hold up the next one.
func leaveFailingGateways(t *testing.T, r *rig) {
	const text = "at the last gateway, after all others have failed"
	car := string(testkit.TextCAR(text))
	var gateways []string
	for _, name := range []string{"502", "half a response"} {
		gateways = append(gateways, serveHTTP(t, func(w http.ResponseWriter, _ *http.Request) {
			outages()[name](w, car+car[:len(car)/3])
		}))
	}
	got := r.finish(t, api.MoveRequest{List: testkit.BlockCID(text), Patience: "1h",
		Gateways: append(gateways,
			serveHTTP(t, func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, car) }))})
	if got.Bytes != uint64(len(text)) {
		t.Errorf("got %+v", got)
	}
}

func obeyRetryAfter(t *testing.T, r *rig) {
	limited := func(wait string) string {
		var until atomic.Int64
		return serveHTTP(t, func(w http.ResponseWriter, req *http.Request) {
			switch now := time.Now(); {
			case until.CompareAndSwap(0, now.Add(time.Second).UnixNano()):
				w.Header().Set("Retry-After", wait)
				w.WriteHeader(http.StatusTooManyRequests)
			case now.UnixNano() < until.Load():
				w.WriteHeader(http.StatusTeapot) // Blockfrost bans such a client
			default:
				fmt.Fprint(w, serviceResponse(req, nil))
			}
		})
	}
	r.expect(t, api.MoveRequest{From: limited("1"), Token: "t"}, counts{})
	tomorrow := time.Now().Add(25 * time.Hour).UTC().Format(http.TimeFormat)
	for _, wait := range []string{"89999", tomorrow} {
		got := r.finish(t, api.MoveRequest{From: limited(wait), Token: "t"})
		contains(t, got.Error, "429", "asks to wait 2", "patience")
	}
}

// A refused connection is a wrong address at first, and a restart later.
func surviveRestart(t *testing.T, r *rig) {
	cids := []string{testkit.BlockCID("before the restart"), testkit.BlockCID("after it")}
	closed := httptest.NewServer(nil)
	closed.Close()
	wrong := r.finish(t, api.MoveRequest{From: closed.URL, Token: "t", Patience: "1h"})
	contains(t, wrong.Error, "connection refused")

	first := httptest.NewUnstartedServer(nil)
	first.Config.Handler = http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		_ = first.Listener.Close()
		w.Header().Set("Connection", "close")
		fmt.Fprint(w, serviceResponse(req, cids))
	})
	first.Start()
	defer first.Close()
	id := r.start(t, api.MoveRequest{From: first.URL, Token: "t", DryRun: true})
	r.await(t, id, func(m api.MoveStatus) bool { return m.Pending > 0 || m.Ended() })

	second := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter,
		req *http.Request) {
		fmt.Fprint(w, serviceResponse(req, cids))
	}))
	testkit.Must(t, second.Listener.Close())
	var err error
	second.Listener, err = net.Listen("tcp", first.Listener.Addr().String())
	testkit.Must(t, err)
	second.Start()
	defer second.Close()
	if got := r.await(t, id, api.MoveStatus.Ended); got.State != api.MoveDone || got.Pins != 2 {
		t.Errorf("the move is %s with %d pins: %s", got.State, got.Pins, got.Error)
	}
}
