package kubernetes

import (
	"encoding/pem"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/fstest"
)

func TestParsePod(t *testing.T) {
	for name, want := range map[string]Pod{
		"underlay-0": {"underlay", 0}, "a-1-underlay-12": {"a-1-underlay", 12},
		"": {}, "7": {}, "-7": {}, "underlay": {}, "underlay-": {}, "underlay-+1": {}, "web-x7k2p": {},
	} {
		if got, ok := ParsePod(name); got != want || ok != (want != Pod{}) {
			t.Errorf("%q: got %v, %v, want %v", name, got, ok, want)
		}
	}
}

// accountAt returns an account whose API always gives one answer. Package test/kubetest uses the
// real API.
func accountAt(t *testing.T, status int, body string) Account {
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/apis/apps/v1/namespaces/ipfs/statefulsets/underlay" ||
			r.Header.Get("Authorization") != "Bearer token" {
			t.Errorf("got a request for %s with %v", r.URL, r.Header)
		}
		w.WriteHeader(status)
		fmt.Fprint(w, body)
	}))
	t.Cleanup(server.Close)
	authority := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
	return Account{server: server.Listener.Addr().String(), files: fstest.MapFS{
		"namespace": {Data: []byte("ipfs")}, "token": {Data: []byte("token")},
		"ca.crt": {Data: authority}}}
}

func TestStatefulSet(t *testing.T) {
	for status, want := range map[string]StatefulSet{
		`"observedGeneration":2,"replicas":5,"readyReplicas":4,"updateRevision":"b"`: {3, 4, "b"},
		`"observedGeneration":1,"updateRevision":"a"`:                                {3, 0, ""},
	} {
		got, err := accountAt(t, http.StatusOK, `{"metadata":{"generation":2},"spec":{"replicas":3},`+
			`"status":{`+status+`}}`).StatefulSet(t.Context(), "underlay")
		if got != want || err != nil {
			t.Errorf("%s: got %+v, %v, want %+v", status, got, err, want)
		}
	}
}

// A failing API must not look like an uninstallation.
func TestStatefulSetErrors(t *testing.T) {
	for status, isGone := range map[int]bool{401: false, 403: true, 404: true, 429: false, 503: false,
		200: false} {
		_, err := accountAt(t, status, `{"spec":`).StatefulSet(t.Context(), "underlay")
		if err == nil || errors.Is(err, ErrGone) != isGone ||
			errors.Is(err, ErrUnauthorized) != (status == 401) {
			t.Errorf("status %d: got %v", status, err)
		}
	}
}
