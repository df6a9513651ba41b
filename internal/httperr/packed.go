package httperr

// Packed is an error in a form that can be sent to another member, as JSON or field by field.
// The zero value stands for no error. The JSON is a protocol between releases.
type Packed struct {
	Message string `json:"message"`
	Status  int    `json:"status,omitempty"`     // 0: the error has no status of its own
	Code    Code   `json:"error_code,omitempty"` // "": the error has no specific code
}

// Pack returns the text, status and code of err, which may be nil.
func Pack(err error) Packed {
	if err == nil {
		return Packed{}
	}
	return Packed{Message: err.Error(), Status: Status(err), Code: CodeOf(err)}
}

// Unpack returns an error with the packed text, status and code, or nil for the zero value. For
// errors.Is, that error equals every error with the same code, such as consensus.ErrNoLeader or
// syscall.ENOSPC.
func (p Packed) Unpack() error {
	if p == (Packed{}) {
		return nil
	}
	return remoteError{p}
}

type remoteError struct{ Packed }

func (e remoteError) Error() string        { return e.Message }
func (e remoteError) HTTPStatus() int      { return e.Status }
func (e remoteError) ErrorCode() Code      { return e.Code }
func (e remoteError) Is(target error) bool { return e.Code != "" && e.Code == CodeOf(target) }
