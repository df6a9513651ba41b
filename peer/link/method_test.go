package link_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/internal/httperr"
	"github.com/underlay/underlay/peer/link"
)

// member is one of several members in a process. Its ID is its name.
type member struct {
	*http.ServeMux
	id  peer.ID
	all map[peer.ID]*member
}

func members(names ...string) (list []*member) {
	all := make(map[peer.ID]*member)
	for _, name := range names {
		m := &member{http.NewServeMux(), peer.ID(name), all}
		all[m.id], list = m, append(list, m)
	}
	return list
}

func (m *member) ID() peer.ID                  { return m.id }
func (m *member) Transport() http.RoundTripper { return m }

func (m *member) MemberNames(context.Context) (map[peer.ID]string, error) {
	names := make(map[peer.ID]string)
	for id := range m.all {
		names[id] = string(id)
	}
	return names, nil
}

func (m *member) RoundTrip(r *http.Request) (*http.Response, error) {
	id := peer.ID("down")
	for other := range m.all {
		if other.String() == r.URL.Host {
			id = other
		}
	}
	if id == "down" {
		return nil, errors.New("no route")
	}
	w := httptest.NewRecorder()
	m.all[id].ServeHTTP(w, r)
	return w.Result(), r.Context().Err()
}

type page struct {
	From  string `json:"from,omitempty"`
	Limit int    `json:"limit,string"`
}

// No member hides the replies of the others, whatever is wrong with it.
func TestCallToAllMembers(t *testing.T) {
	var method *link.Method[page, string]
	for _, m := range members("slow", "old", "fine", "fails", "down", "self") {
		if m.id == "old" {
			continue
		}
		method = link.NewMethod(m, "/q", time.Second,
			func(ctx context.Context, p page) (string, error) {
				switch m.id {
				case "slow":
					<-ctx.Done()
				case "fails":
					return "", errors.New("out of order")
				}
				return fmt.Sprint(string(m.id), p), nil
			})
	}
	replies, err := method.CallAll(t.Context(), page{"a&b", 7})
	wants := []string{"down: .*no route", "fails: .*out of order", "fine: fine{a&b 7}",
		"old: .*404 Not Found", "self: self{a&b 7}", "slow: .*deadline exceeded"}
	if err != nil || len(replies) != len(wants) {
		t.Fatalf("%+v, %v", replies, err)
	}
	for i, want := range wants {
		a := replies[i]
		name, fault, fails := strings.Cut(want, ": .*")
		if fails && (a.Name != name || !strings.Contains(fmt.Sprint(a.Err), fault)) ||
			!fails && (a.Name+": "+a.Value != want || a.Err != nil) {
			t.Errorf("got %+v, want %s", a, want)
		}
	}
	if !errors.Is(replies[0].Err, link.ErrUnreachable) ||
		errors.Is(replies[1].Err, link.ErrUnreachable) {
		t.Errorf("unreachable: %v, but not %v", replies[0].Err, replies[1].Err)
	}
}

// An error has the same text, status and code, whichever member has replied.
func TestMethodKeepsTheKindOfAnError(t *testing.T) {
	kinds := []error{consensus.ErrNoLeader, consensus.ErrUnknownOutcome, syscall.ENOSPC}
	for _, cause := range append(kinds, errors.New("plain"), &consensus.QuotaError{},
		httperr.With(http.StatusNotFound, errors.New("no such snapshot"))) {
		sent := fmt.Errorf("look it up: %w", cause)
		all := members("there", "here")
		var method *link.Method[int, int]
		for _, m := range all {
			method = link.NewMethod(m, "/q", 0,
				func(context.Context, int) (int, error) { return 0, sent })
		}
		_, got := method.Call(t.Context(), all[0].id, 1)
		want := httperr.Pack(fmt.Errorf("ask peer %s: %w", all[0].id, sent))
		if httperr.Pack(got) != want {
			t.Errorf("got %+v, want %+v", httperr.Pack(got), want)
		}
		for _, kind := range kinds {
			if errors.Is(got, kind) != errors.Is(sent, kind) {
				t.Errorf("errors.Is(%q, %q) differs on the member that has asked", sent, kind)
			}
		}
	}
}

// The status of another handler's response does not become that of the caller's request.
func TestRefusalsOfOtherHandlers(t *testing.T) {
	for _, body := range []string{"the reason\n", `{"Message":"the reason","Code":1,"Type":"error"}`,
		`{"code":400,"message":"the reason"}`} {
		all := members("here", "there")
		all[1].HandleFunc("/q", func(w http.ResponseWriter, _ *http.Request) {
			w.WriteHeader(http.StatusBadRequest)
			fmt.Fprint(w, body)
		})
		_, err := link.Post(t.Context(), all[0], all[1].id, "/q", nil)
		refusal, _ := errors.AsType[*link.RemoteError](err)
		if refusal == nil || refusal.Status != http.StatusBadRequest ||
			httperr.Pack(refusal) != (httperr.Packed{Message: "the reason"}) {
			t.Errorf("%s: %+v", body, httperr.Pack(err))
		}
	}
}

// Members of other releases depend on these forms.
func TestMethodWireFormat(t *testing.T) {
	all := members("here", "there")
	var sent string
	all[1].HandleFunc("/q", func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		sent = r.URL.RawQuery + "|" + string(body)
	})
	check := func(want string, _ struct{}, err error) {
		t.Helper()
		if err != nil || sent != want {
			t.Errorf("sent %q, %v; want %q", sent, err, want)
		}
	}
	ctx, there := t.Context(), all[1].id
	none, err := link.NewMethod[page, struct{}](all[0], "/q?a=b", 0, nil).Call(ctx, there,
		page{Limit: 7})
	check("a=b&limit=7|", none, err)
	none, err = link.NewMethod[[]int, struct{}](all[0], "/q", 0, nil).Call(ctx, there, []int{1, 2})
	check("|[1,2]", none, err)
	none, err = link.NewMethod[[]byte, struct{}](all[0], "/q", 0, nil).Call(ctx, there, []byte("a\n"))
	check("|a\n", none, err)

	link.NewMethod(all[0], "/q", 0,
		func(context.Context, page) (struct{}, error) { return none, nil })
	for target, want := range map[string]int{"/q?limit=1&new=x": 204, "/q?limit=x": 400} {
		w := httptest.NewRecorder()
		if all[0].ServeHTTP(w, httptest.NewRequest(http.MethodGet, target, nil)); w.Code != want {
			t.Errorf("%s: status %d, want %d", target, w.Code, want)
		}
	}
}
