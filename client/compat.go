// Only peers of release 0.4, whose errors have no code, need this file. Delete it with that
// support.

package client

import (
	"net/http"
	"strings"

	wire "github.com/underlay/underlay/api"
)

// codeByText returns the specific code for an error response of release 0.4 or earlier to a request
// for path, or "". The sentences of those releases no longer change.
func codeByText(path string, e *Error) wire.ErrorCode {
	says := func(status int, text string) bool {
		return e.Status == status && strings.Contains(e.Message, text)
	}
	switch {
	case e.Status == http.StatusNotFound && e.Message == "not found":
		return wire.CodeUnknownRoute
	case says(http.StatusConflict, "use force=true"):
		return wire.CodeNeedsForce
	case e.Status == http.StatusTooManyRequests && strings.HasSuffix(path, "/renew"):
		return wire.CodeRenewalLimit
	case says(http.StatusServiceUnavailable, "no leader"):
		if strings.Contains(e.Message, "cannot check the credential") {
			return wire.CodeCredentialUnchecked
		}
		return wire.CodeNoLeader
	case says(http.StatusGatewayTimeout, "outcome of the operation is unknown"):
		return wire.CodeUnknownOutcome
	case says(http.StatusInsufficientStorage, "over quota"):
		return wire.CodeOverQuota
	}
	return ""
}
