package fault

import (
	"log/slog"
	"net/http"
	"strings"
)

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

// Log logs the error of a request, and returns its status. Only server errors are warnings. The
// error of a write goes to [Report] instead.
func Log(logger *slog.Logger, message string, r *http.Request, err error) (status int) {
	status = Status(err)
	if Watched(r.Context()) {
		Report(r.Context(), err)
		return status
	}
	level := slog.LevelDebug
	if status >= http.StatusInternalServerError && r.Context().Err() == nil {
		level = slog.LevelWarn
	}
	logger.Log(r.Context(), level, message, "method", r.Method, "path", r.URL.Path, "status", status,
		"error", err)
	return status
}
