package fault

import (
	"log/slog"
	"net/http"
)

// Log logs the error of a request, and returns its status. Only faults of the server are warnings.
func Log(logger *slog.Logger, message string, r *http.Request, err error) (status int) {
	status, level := Status(err), slog.LevelDebug
	if status >= http.StatusInternalServerError && r.Context().Err() == nil {
		level = slog.LevelWarn
	}
	logger.Log(r.Context(), level, message, "method", r.Method, "path", r.URL.Path, "status", status,
		"error", err)
	return status
}
