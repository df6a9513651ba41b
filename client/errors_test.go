package client

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/underlay/underlay/api"
)

// Every error response has a code, whoever has sent it.
func TestErrorCodes(t *testing.T) {
	for _, c := range []struct {
		status int
		body   string
		want   api.ErrorCode
	}{
		{503, `{"code":503,"message":"other words","error_code":"no_leader"}`, api.CodeNoLeader},
		{404, `{"code":404,"message":"not found","error_code":"not_found"}`, api.CodeNotFound},
		{418, `{"code":418,"message":"new","error_code":"of_a_later_release"}`, "of_a_later_release"},
		{504, "<h1>Gateway Timeout</h1>", api.CodeTimeout},
		{400, `{"Message":"from kubo","Code":1,"Type":"error"}`, api.CodeInvalid},
		{503, `{"message":"pin: the cluster has no leader"}`, api.CodeUnavailable},
	} {
		err := failure(t, func(w http.ResponseWriter, _ *http.Request) {
			w.WriteHeader(c.status)
			fmt.Fprint(w, c.body)
		})
		if got := CodeOf(fmt.Errorf("wrapped: %w", err)); got != c.want {
			t.Errorf("%d %s: code %q, want %q", c.status, c.body, got, c.want)
		}
	}
}

func TestCodeOfALateError(t *testing.T) {
	for sent, want := range map[string]api.ErrorCode{
		"over_quota": api.CodeOverQuota, "": api.CodeNoRoom,
	} {
		err := failure(t, func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Trailer", streamError+","+streamStatus+","+streamCode)
			fmt.Fprintln(w, "{}")
			w.Header().Set(streamError, "the reason")
			w.Header().Set(streamStatus, "507")
			w.Header().Set(streamCode, sent)
		})
		if got := CodeOf(err); got != want {
			t.Errorf("trailer %q: code %q of %v, want %q", sent, got, err, want)
		}
	}
}

// failure returns the error of a request for a stream that h answers.
func failure(t *testing.T, h http.HandlerFunc) error {
	t.Helper()
	server := httptest.NewServer(h)
	defer server.Close()
	c, err := New(Options{URL: server.URL})
	if err != nil {
		t.Fatal(err)
	}
	return stream(t.Context(), c, route("GET /pins"), func(struct{}) error { return nil })
}
