package accounts

import (
	"context"
	"io"
	"log/slog"
	"net/http"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/lease"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/sharedlog"
)

// All peers know a new token at once, and refuse it as soon as its revocation is acknowledged. The
// checks need no round trip.
func TestRevocationHoldsEverywhere(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		rigs := newRigs(t, 3, nil)
		_, admin := rigs[0].token("", `"admin"`)
		id, token := rigs[0].token(admin, `"read"`)
		for _, r := range rigs {
			r.want(passed, "GET", "/id", token, "")
		}
		asked := rigs[2].values.Barriers.Load()
		began := time.Now()
		rigs[1].want(http.StatusNoContent, "DELETE", "/access/tokens/"+id, admin, "")
		if took := time.Since(began); took > lease.Duration/2 {
			t.Errorf("with all peers there a revocation takes %s", took)
		}
		for _, r := range rigs {
			r.want(http.StatusUnauthorized, "GET", "/id", token, "")
		}
		if now := rigs[2].values.Barriers.Load(); now != asked {
			t.Errorf("the third peer has sent %d superfluous queries", now-asked)
		}
	})
}

// A revocation is acknowledged while a peer is disconnected. By then that peer refuses all tokens.
func TestRevocationHoldsOnAPeerThatIsCutOff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		rigs := newRigs(t, 3, nil)
		_, admin := rigs[0].token("", `"admin"`)
		id, token := rigs[0].token(admin, `"read"`)
		away := rigs[2]
		began := time.Now()
		testkit.Must(t, away.values.Lease().Renew(t.Context()))
		away.values.Cut(true)
		away.want(passed, "GET", "/id", token, "") // still trusted
		rigs[0].want(http.StatusNoContent, "DELETE", "/access/tokens/"+id, admin, "")
		if took := time.Since(began); took < lease.Duration {
			t.Errorf("a revocation that a peer did not confirm is acknowledged after %s, while that peer "+
				"may trust what it knew for %s", took, lease.Duration)
		}
		w := away.send("GET", "/id", token, "")
		if w.Code != http.StatusServiceUnavailable || w.Header().Get("Retry-After") == "" {
			t.Errorf("cut off: %d %s", w.Code, w.Body)
		}
		away.values.Cut(false)
		away.want(http.StatusUnauthorized, "GET", "/id", token, "")
		away.want(passed, "GET", "/id", admin, "")
	})
}

// A repeated revocation also waits until all peers know.
func TestARepeatedRevocationWaitsForEverybody(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		rigs := newRigs(t, 2, nil)
		_, admin := rigs[0].token("", `"admin"`)
		id, _ := rigs[0].token(admin, `"read"`)
		rigs[0].want(http.StatusNoContent, "DELETE", "/access/tokens/"+id, admin, "")
		began := time.Now()
		testkit.Must(t, rigs[1].values.Lease().Renew(t.Context()))
		rigs[1].values.Cut(true)
		rigs[0].want(http.StatusNotFound, "DELETE", "/access/tokens/"+id, admin, "")
		if took := time.Since(began); took < lease.Duration {
			t.Errorf("answer after %s", took)
		}
	})
}

// Only one of two conflicting changes takes effect, also through different peers.
func TestChangesExcludeEachOther(t *testing.T) {
	rigs := newRigs(t, 2, nil)
	a, admin := rigs[0].token("", `"admin"`)
	b, other := rigs[0].token(admin, `"admin"`)
	both := func(f func(n int) int) map[int]int {
		var mu sync.Mutex
		var running sync.WaitGroup
		counts := make(map[int]int)
		for n := range 2 {
			running.Go(func() {
				status := f(n)
				mu.Lock()
				defer mu.Unlock()
				counts[status]++
			})
		}
		running.Wait()
		return counts
	}
	made := both(func(n int) int {
		return rigs[n].send("POST", "/access/users", admin,
			`{"name": "alice", "password": "correct horse", "scopes": ["read"]}`).Code
	})
	if made[http.StatusCreated] != 1 || made[http.StatusConflict] != 1 {
		t.Errorf("a user was created twice: %v", made)
	}
	gone := both(func(n int) int {
		return rigs[n].send("DELETE", "/access/tokens/"+[]string{a, b}[n],
			[]string{other, admin}[n], "").Code
	})
	if gone[http.StatusNoContent] != 1 || gone[http.StatusConflict]+
		gone[http.StatusUnauthorized] != 1 {
		t.Errorf("the last two administrators removed each other: %v", gone)
	}
}

// An unreadable credential admits nobody, and does not open the API.
func TestUnreadableCredentials(t *testing.T) {
	r := newRigs(t, 1, nil)[0]
	for key, data := range map[string]string{tokenKeys + "a": "{",
		tokenKeys + "b": `{"version": 2}`} {
		op := pinset.SetValueOp(key, []byte(data))
		testkit.Must(t, records.Commit(authz.AsOperator(t.Context()), r.values, op))
	}
	if _, err := r.registry.refresh(t.Context()); err != nil {
		t.Fatal(err)
	}
	r.want(http.StatusUnauthorized, "GET", "/id", "", "")
	if log := r.log.String(); !strings.Contains(log, tokenKeys+"a") ||
		!strings.Contains(log, "version is 2") {
		t.Errorf("their names are not in the log: %s", log)
	}
}

// A peer that has just applied the first credential needs it at once, before Serve has read it.
func TestFirstCredentialClosesAtOnce(t *testing.T) {
	r := newRigs(t, 1, nil)[0]
	late := *r
	var err error
	if late.registry, err = OpenRegistry(r.values, r, slog.New(slog.DiscardHandler)); err != nil {
		t.Fatal(err)
	}
	guard := newGuard(t, late.registry, Options{Settings: Settings{Open: true},
		Logger: slog.New(slog.DiscardHandler)})
	late.handler = guard.Wrap(http.NotFoundHandler(), Private)
	late.want(http.StatusNotFound, "GET", "/id", "", "")
	r.token("", `"admin"`)
	late.want(http.StatusUnauthorized, "GET", "/id", "", "")
}

// damagedValues can no longer tell whether the credentials have changed.
type damagedValues struct{ *sharedlog.Member }

func (damagedValues) NextValues(context.Context, string, uint64) (uint64, error) {
	return 0, io.ErrUnexpectedEOF
}

// A peer that cannot read the credentials does not take the cluster for an open one.
func TestFailedReadIsNotOpen(t *testing.T) {
	r := newRigs(t, 1, nil)[0]
	registry, err := OpenRegistry(r.values, r, r.guard.logger)
	testkit.Must(t, err)
	r.token("", `"admin"`)
	registry.values = damagedValues{r.values}
	guard := newGuard(t, registry, Options{Settings: Settings{Open: true}, Logger: r.guard.logger})
	r.handler = guard.Wrap(http.NotFoundHandler(), Private)
	r.want(http.StatusUnauthorized, "GET", "/pins", "", "")
}
