package httperr

import (
	"errors"
	"net/http"
	"syscall"

	"github.com/underlay/underlay/api"
)

// Code is the kind of an error. Package api lists all codes.
type Code = api.ErrorCode

// These codes are repeated here for packages that must not import package api, such as consensus.
const (
	Invalid        = api.CodeInvalid
	NoLeader       = api.CodeNoLeader
	NoSpace        = api.CodeNoRoom
	OverQuota      = api.CodeOverQuota
	UnknownOutcome = api.CodeUnknownOutcome
)

// WithCode attaches a specific code to err without changing its text or its status.
func WithCode(code Code, err error) error { return &withCode{err, code} }

// NeedsForce marks err as a refusal that the parameter force=true overrides. Its status is 409.
func NeedsForce(err error) error {
	return With(http.StatusConflict, WithCode(api.CodeNeedsForce, err))
}

// CodeOf returns the code of err or of an error that it wraps, or "". An error type provides a code
// with a method ErrorCode() Code. A syscall.ENOSPC has the code NoSpace.
func CodeOf(err error) Code {
	var own interface{ ErrorCode() Code }
	switch {
	case errors.As(err, &own):
		return own.ErrorCode()
	case errors.Is(err, syscall.ENOSPC):
		return NoSpace
	}
	return ""
}

type withCode struct {
	error
	code Code
}

func (e *withCode) Unwrap() error   { return e.error }
func (e *withCode) ErrorCode() Code { return e.code }
