package testkit

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"sync"
	"testing"
)

// Machine simulates an EC2 instance for the programs that run on it. It serves version 2 of the
// metadata service, and an AWS API that accepts and records every request.
type Machine struct {
	URL string

	mu       sync.Mutex
	metadata map[string]string
	requests []url.Values
}

// NewMachine starts a machine until the test ends. Its ID is i-1, and it is in service in the auto
// scaling group "group".
func NewMachine(t testing.TB) *Machine {
	t.Helper()
	m := &Machine{metadata: map[string]string{
		"instance-id": "i-1", "tags/instance/aws:autoscaling:groupName": "group",
		"autoscaling/target-lifecycle-state": "InService",
	}}
	mux := http.NewServeMux()
	mux.HandleFunc("PUT /latest/api/token", func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("X-Aws-Ec2-Metadata-Token-Ttl-Seconds",
			r.Header.Get("X-Aws-Ec2-Metadata-Token-Ttl-Seconds"))
		io.WriteString(w, "a token") // the client reports a failure
	})
	mux.HandleFunc("GET /latest/meta-data/", m.serveMetadata)
	mux.HandleFunc("GET /latest/dynamic/instance-identity/document", m.serveIdentity)
	mux.HandleFunc("POST /{$}", func(w http.ResponseWriter, r *http.Request) {
		if err := r.ParseForm(); err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		m.mu.Lock()
		defer m.mu.Unlock()
		m.requests = append(m.requests, r.PostForm)
	})
	server := httptest.NewServer(mux)
	t.Cleanup(server.Close)
	m.URL = server.URL
	return m
}

func (m *Machine) serveMetadata(w http.ResponseWriter, r *http.Request) {
	m.mu.Lock()
	defer m.mu.Unlock()
	text, ok := m.metadata[strings.TrimPrefix(r.URL.Path, "/latest/meta-data/")]
	m.respond(w, r, text, ok)
}

// serveIdentity serves the identity document.
func (m *Machine) serveIdentity(w http.ResponseWriter, r *http.Request) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.respond(w, r, fmt.Sprintf(`{"accountId":"123456789012","region":"eu-central-1","instanceId":%q}`,
		m.metadata["instance-id"]), true)
}

// respond sends a text, or 404 if there is none. It requires the token of the metadata service.
func (m *Machine) respond(w http.ResponseWriter, r *http.Request, text string, ok bool) {
	switch {
	case r.Header.Get("X-Aws-Ec2-Metadata-Token") != "a token":
		http.Error(w, "wrong token", http.StatusUnauthorized)
	case !ok:
		http.NotFound(w, r)
	default:
		io.WriteString(w, text) // the client reports a failure
	}
}

// Set changes an entry of the metadata. An empty text removes it.
func (m *Machine) Set(name, text string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.metadata[name] = text; text == "" {
		delete(m.metadata, name)
	}
}

// Requests returns the requests to the AWS API.
func (m *Machine) Requests() []url.Values {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.Clone(m.requests)
}

// Environment returns the environment variables for a program on the machine.
func (m *Machine) Environment() map[string]string {
	return map[string]string{
		"AWS_EC2_METADATA_SERVICE_ENDPOINT": m.URL, "AWS_ENDPOINT_URL": m.URL,
		"AWS_REGION":        "eu-central-1",
		"AWS_ACCESS_KEY_ID": "test", "AWS_SECRET_ACCESS_KEY": "test",
	}
}
