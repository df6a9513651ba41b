// Package httperr attaches HTTP statuses and codes to errors, also in packages that serve no HTTP
// themselves. The APIs read them with fault.Status and fault.Code.
//
// A code names the kind of an error, so that no caller depends on its text. A [Packed] error keeps
// its status and its code on the way to another member.
package httperr

import "errors"

// With attaches a status to err without changing its text.
func With(status int, err error) error { return &withStatus{error: err, status: status} }

// Refusal is With for an error that is no fault of the cluster, although its status is 500 or more.
// A write that ends with it does not alert the operator.
func Refusal(status int, err error) error {
	return &withStatus{error: err, status: status, refusal: true}
}

// IsRefusal reports whether err has its status from Refusal.
func IsRefusal(err error) bool {
	own, ok := errors.AsType[*withStatus](err)
	return ok && own.refusal
}

// OfInput marks an error of following a name, a path or a place that the client has given. Its
// text and its status stay. A write that ends with it does not alert the operator, unless the error
// shows a fault of the cluster; see fault.Judge.
func OfInput(err error) error { return &ofInput{err} }

// IsOfInput reports whether err has the mark of OfInput, and no status of its own.
func IsOfInput(err error) bool { return errors.As(err, new(*ofInput)) && Status(err) == 0 }

type ofInput struct{ error }

func (e *ofInput) Unwrap() error { return e.error }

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
	status  int
	refusal bool
}

func (e *withStatus) Unwrap() error   { return e.error }
func (e *withStatus) HTTPStatus() int { return e.status }
