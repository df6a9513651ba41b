// Package httperr attaches HTTP statuses and codes to errors, also in packages that serve no HTTP
// themselves. The APIs read them with fault.Status and fault.Code.
//
// A code names the kind of an error, so that no caller depends on its text. A [Packed] error keeps
// its status and its code on the way to another member.
package httperr

import "errors"

// With attaches a status to err without changing its text.
func With(status int, err error) error { return &withStatus{err, status} }

// Status returns the status that err or one of its causes has, or 0.
func Status(err error) int {
	var own interface{ HTTPStatus() int }
	if errors.As(err, &own) {
		return own.HTTPStatus()
	}
	return 0
}

type withStatus struct {
	error
	status int
}

func (e *withStatus) Unwrap() error   { return e.error }
func (e *withStatus) HTTPStatus() int { return e.status }
