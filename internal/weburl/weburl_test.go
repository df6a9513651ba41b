package weburl

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"
)

func TestPrintsNoCredentials(t *testing.T) {
	for text, want := range map[string]string{
		"":                              "",
		"https://example.org/list.deny": "https://example.org/list.deny",
		"https://me:SECRET@example.org:1/a%20b?key=SECRET#SECRET": "https://(redacted)@example.org:1/a%20b" +
			"?(redacted)",
		"https://SECRET@example.org":     "https://(redacted)@example.org",
		"https://example.org?SECRET":     "https://example.org?(redacted)",
		"https://me:SECRET%zz@host/path": "(redacted)",
		"me:SECRET@example.org":          "(redacted)",
	} {
		u := URL(text)
		if u.String() != want {
			t.Errorf("%s prints as %s, want %s", text, u, want)
		}
		var log bytes.Buffer
		slog.New(slog.NewTextHandler(&log, nil)).Info("read", "url", u, "all", []URL{u})
		asJSON, err := json.Marshal(map[string]any{"url": u, "all": []URL{u}})
		if err != nil {
			t.Fatal(err)
		}
		asYAML, err := yaml.Marshal(map[string]any{"url": u, "all": []URL{u}})
		if err != nil {
			t.Fatal(err)
		}
		if all := fmt.Sprintf("%s %v %q %#v %+v %x %d %s %s %s", u, u, u, u, []URL{u}, u, u, log.String(),
			asJSON, asYAML); strings.Contains(all, "SECRET") || strings.Contains(all, fmt.Sprintf("%x",
			"SECRET")) {
			t.Errorf("credentials show: %s", all)
		}
	}
}

func TestHidesCredentialsOfErrors(t *testing.T) {
	const target = "http://me:SECRET@127.0.0.1:1/x?key=SECRET"
	_, err := http.Get(target)
	_, malformed := http.NewRequest(http.MethodGet, "http://me:SECRET@[/x", nil)
	for _, err := range []error{err, malformed} {
		wrapped := fmt.Errorf("fetch: %w", err)
		if got := RedactError(wrapped); strings.Contains(got.Error(), "SECRET") || !errors.Is(got, err) ||
			!strings.HasPrefix(got.Error(), "fetch: ") {
			t.Errorf("the error is %v", got)
		}
	}
	if plain := errors.New("plain"); RedactError(plain) != plain || RedactError(nil) != nil {
		t.Error("other errors change")
	}
	for _, part := range URL("https://me:a%2Fb@host/?key=c+d").Credentials() {
		if !strings.Contains("me:a%2Fb a/b c d c+d", part) {
			t.Errorf("%q is no credential", part)
		}
	}
}
