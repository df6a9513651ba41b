package accounts

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/underlay/underlay/consensus"
)

// Errors of the consensus have a status, a code and a Retry-After.
func TestRefusalOf(t *testing.T) {
	for _, c := range []struct {
		err    error
		status int
		retry  bool
		code   string
	}{
		{consensus.ErrOverloaded, http.StatusServiceUnavailable, true, "unavailable"},
		{consensus.ErrNoLeader, http.StatusServiceUnavailable, true, "no_leader"},
		{consensus.ErrUnknownOutcome, http.StatusGatewayTimeout, false, "unknown_outcome"},
		{consensus.ErrDiskFull, http.StatusInsufficientStorage, false, "no_room"},
		{&http.MaxBytesError{Limit: 1}, http.StatusRequestEntityTooLarge, false, "failed"},
		{&consensus.QuotaError{}, http.StatusInsufficientStorage, false, "over_quota"},
		{unavailable(consensus.ErrNoLeader), http.StatusServiceUnavailable, true, "credential_unchecked"},
		{unavailable(consensus.ErrClosed), http.StatusServiceUnavailable, true, "unavailable"},
		{retryLater(consensus.ErrNoLeader), http.StatusServiceUnavailable, true, "no_leader"},
		{errors.New("broken"), http.StatusInternalServerError, false, "failed"},
	} {
		w := httptest.NewRecorder()
		Dialect(Private).refuse(w, httptest.NewRequest(http.MethodPost, "/access/tokens", nil),
			refusalOf(fmt.Errorf("commit: %w", c.err)))
		if w.Code != c.status || (w.Header().Get("Retry-After") != "") != c.retry {
			t.Errorf("%v: status %d, Retry-After %q", c.err, w.Code, w.Header().Get("Retry-After"))
		}
		if !strings.Contains(w.Body.String(), `"error_code":"`+c.code+`"`) {
			t.Errorf("%v: %s, want the code %s", c.err, w.Body, c.code)
		}
	}
}
