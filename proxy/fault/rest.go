package fault

import (
	"cmp"
	"encoding/json"
	"net/http"
	"strings"

	"github.com/ipfs-cluster/ipfs-cluster/api"
)

// WriteJSON sends a JSON value.
func WriteJSON(w http.ResponseWriter, status int, v any) {
	if status == http.StatusServiceUnavailable && w.Header().Get("Retry-After") == "" {
		w.Header().Set("Retry-After", RetryAfter)
	}
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(v) // fails if the client has gone
}

// WriteREST sends an error in the form of the REST API.
func WriteREST(w http.ResponseWriter, status int, err error) {
	WriteJSON(w, status, api.Error{Code: status, Message: err.Error()})
}

// PinningError is the error body of the pinning service API.
type PinningError struct {
	Error struct {
		Reason  string `json:"reason"`
		Details string `json:"details"`
	} `json:"error"`
}

// WritePinning sends an error in the form of the pinning service API. Without a reason it
// uses the name of the status, such as BAD_REQUEST.
func WritePinning(w http.ResponseWriter, status int, reason, details string) {
	var e PinningError
	e.Error.Details = details
	e.Error.Reason = cmp.Or(reason,
		strings.ToUpper(strings.NewReplacer(" ", "_", "-", "_").Replace(http.StatusText(status))))
	WriteJSON(w, status, e)
}
