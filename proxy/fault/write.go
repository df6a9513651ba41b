package fault

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"strings"

	"github.com/ipfs-cluster/ipfs-cluster/api"
	cmds "github.com/ipfs/go-ipfs-cmds"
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
	var failure struct{ Message string } // matches "message" too
	if json.Unmarshal(body, &failure) == nil && failure.Message != "" {
		return With(resp.StatusCode, errors.New(failure.Message))
	}
	return With(resp.StatusCode, fmt.Errorf("it answers %s: %s", resp.Status, bytes.TrimSpace(body)))
}

// Handler handles a request. If it returns an error, it has not written a response.
type Handler func(http.ResponseWriter, *http.Request) error

// Call returns the body of the response to a request, or nil for none.
type Call func(*http.Request) (any, error)

// JSON returns a handler that sends the result of call with a status.
func JSON(status int, call Call) Handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		body, err := call(r)
		switch {
		case err != nil:
		case body == nil:
			w.WriteHeader(status)
		default:
			WriteJSON(w, status, body)
		}
		return err
	}
}

// NotAllowed returns the error for a method that a path does not support, and lists those it does.
func NotAllowed(w http.ResponseWriter, r *http.Request, allowed []string) error {
	w.Header().Set("Allow", strings.Join(allowed, ", "))
	return Errorf(http.StatusMethodNotAllowed, "method %s not allowed", r.Method)
}

// Log logs the error of a request, and returns its status. Only server errors are warnings.
func Log(logger *slog.Logger, message string, r *http.Request, err error) (status int) {
	status = Status(err)
	level := slog.LevelDebug
	if status >= http.StatusInternalServerError && r.Context().Err() == nil {
		level = slog.LevelWarn
	}
	logger.Log(r.Context(), level, message, "method", r.Method, "path", r.URL.Path, "status", status,
		"error", err)
	return status
}
