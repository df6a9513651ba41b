package console

import (
	"errors"
	"fmt"
	"net/http"

	"github.com/underlay/underlay/proxy/fault"
)

// maxForm is the maximum size of most forms without files.
const maxForm = 64 << 10

// withForm parses the form of a request before it calls handle.
func withForm(handle handler) handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		if err := parseForm(w, r, maxForm); err != nil {
			return err
		}
		return handle(w, r)
	}
}

// seeOther ends an action with a redirect, so that a reload does not repeat it.
func seeOther(w http.ResponseWriter, r *http.Request, to string) error {
	http.Redirect(w, r, to, http.StatusSeeOther)
	return nil
}

// parseForm parses a form without files, of limited size.
func parseForm(w http.ResponseWriter, r *http.Request, limit int64) error {
	r.Body = http.MaxBytesReader(w, r.Body, limit)
	err := r.ParseForm()
	if _, tooLong := errors.AsType[*http.MaxBytesError](err); err == nil || tooLong {
		return err
	}
	return badRequest("cannot read the form: %w", err)
}

// badRequest returns an error with the HTTP status 400.
func badRequest(format string, args ...any) error {
	return fault.With(http.StatusBadRequest, fmt.Errorf(format, args...))
}
