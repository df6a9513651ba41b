// The errors of a peer of release 0.4 have no code, so the client recognizes their text.

package client

import (
	"errors"
	"net/http"
	"strings"

	"github.com/underlay/underlay/api"
)

// codeByText returns the specific code for an error response of release 0.4 or earlier to a request
// for path, or "". The sentences of those releases no longer change.
func codeByText(path string, e *Error) api.ErrorCode {
	says := func(status int, text string) bool {
		return e.Status == status && strings.Contains(e.Message, text)
	}
	switch {
	case e.Status == http.StatusNotFound && e.Message == "not found":
		return api.CodeUnknownRoute
	case says(http.StatusConflict, "use force=true"):
		return api.CodeNeedsForce
	case e.Status == http.StatusTooManyRequests && strings.HasSuffix(path, "/renew"):
		return api.CodeRenewalLimit
	case says(http.StatusServiceUnavailable, "no leader"):
		if strings.Contains(e.Message, "cannot check the credential") {
			return api.CodeCredentialUnchecked
		}
		return api.CodeNoLeader
	case says(http.StatusGatewayTimeout, "outcome of the operation is unknown"):
		return api.CodeUnknownOutcome
	case says(http.StatusInsufficientStorage, "over quota"):
		return api.CodeOverQuota
	}
	return ""
}

// refusesFormat reports whether a peer has refused an upload because it does not know its format.
// That error has no code of its own.
func refusesFormat(err error) bool {
	e, ok := errors.AsType[*Error](err)
	return ok && e.Status == http.StatusBadRequest &&
		strings.Contains(e.Message, "format parameter is invalid")
}
