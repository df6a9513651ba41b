package fault

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"

	cmds "github.com/ipfs/go-ipfs-cmds"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/internal/httperr"
)

// WriteJSON sends a JSON value.
func WriteJSON(w http.ResponseWriter, status int, v any) {
	if status == http.StatusServiceUnavailable {
		w.Header().Set("Retry-After", cmp.Or(w.Header().Get("Retry-After"), RetryAfter))
		w.Header().Set("Cache-Control", "no-store")
	}
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(v) // fails if the client has gone
}

// WriteREST sends an error in the form of the REST API.
func WriteREST(w http.ResponseWriter, status int, err error) {
	WriteJSON(w, status, api.Error{Status: status, Message: err.Error(), Code: Code(status, err)})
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

// WriteKubo sends a command's error in kubo's form. It removes the headers of a stream.
func WriteKubo(w http.ResponseWriter, status int, err error) {
	for _, name := range []string{StreamError, "X-Chunked-Output", "X-Stream-Output"} {
		w.Header().Del(name)
	}
	code := cmds.ErrNormal
	if status == http.StatusBadRequest {
		code = cmds.ErrClient
	}
	WriteJSON(w, status, cmds.Errorf(code, "%s", err))
}

// KuboOf returns the error in a failed response of the RPC API or the REST API.
func KuboOf(resp *http.Response) error {
	const most = 64 << 10
	body, err := io.ReadAll(io.LimitReader(resp.Body, most))
	if err != nil {
		return fmt.Errorf("read its answer: %w", err)
	}
	var failure httperr.Packed // its "message" matches kubo's "Message" too
	if json.Unmarshal(body, &failure) == nil && failure.Message != "" {
		return With(resp.StatusCode, failure.Unpack())
	}
	return With(resp.StatusCode, fmt.Errorf("it answers %s: %s", resp.Status, bytes.TrimSpace(body)))
}
