package cli

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/underlay/underlay/client"
)

// A name that mentions a CID must not remove the pin of that CID.
func TestNameThatMentionsCID(t *testing.T) {
	const (
		named     = "QmUNLLsPACCz1vLxQVkXqqLX5R1X345qqfHbsf67hvA3Nn"
		mentioned = "QmbFMke1KXqnYyBBWxB74N4c5SBnJMVAiMNRcGu6x1AwQH"
	)
	peer := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintf(w, `{"cid":%q,"name":%q}`+"\n", named, "before "+mentioned)
	}))
	defer peer.Close()
	api, err := client.New(client.Options{URL: peer.URL})
	if err != nil {
		t.Fatal(err)
	}
	s := &Session{API: api, changes: true}
	args := []string{"before " + mentioned}
	if err := s.ResolveTargets(t.Context(), args); !errors.As(err, new(UsageError)) {
		t.Errorf("the name of a pin: got %v and the error %v, want a refusal", args, err)
	}
	args = []string{mentioned + " recursive"}
	if err := s.ResolveTargets(t.Context(), args); err != nil || args[0] != mentioned {
		t.Errorf("a pasted line: got %v and the error %v, want %s", args, err, mentioned)
	}
}
