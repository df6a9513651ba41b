// Package httperr attaches HTTP statuses to errors, in packages that serve no HTTP themselves. The
// APIs read them with fault.Status.
package httperr

// With attaches a status to err without changing its text.
func With(status int, err error) error { return &withStatus{err, status} }

type withStatus struct {
	error
	status int
}

func (e *withStatus) Unwrap() error   { return e.error }
func (e *withStatus) HTTPStatus() int { return e.status }
