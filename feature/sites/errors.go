package sites

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/internal/httperr"
	"github.com/underlay/underlay/peer/shared/keys"
)

func notFound(address string) error {
	return httperr.With(http.StatusNotFound, fmt.Errorf("there is no published name %q", address))
}

func invalid(format string, args ...any) error {
	return httperr.With(http.StatusBadRequest, fmt.Errorf(format, args...))
}

func forbidden(format string, args ...any) error {
	return httperr.With(http.StatusForbidden, fmt.Errorf(format, args...))
}

func conflict(format string, args ...any) error {
	return httperr.With(http.StatusConflict, fmt.Errorf(format, args...))
}

func errTaken(address string) error { return conflict("%s is taken; choose another one", address) }

// ErrOtherAccount matches the refusal of an address that another account uses.
var ErrOtherAccount = errors.New("the address belongs to another account")

// otherAccountError is an errTaken that matches ErrOtherAccount.
type otherAccountError struct{ error }

func (e otherAccountError) Unwrap() error      { return e.error }
func (otherAccountError) Is(target error) bool { return target == ErrOtherAccount }

// errChanged returns the error for a publisher that lost to a concurrent change.
func errChanged(n keys.Site, names api.AccountNames) error {
	now := n.Current()
	if now.At.IsZero() {
		return conflict("%s now leads to %s; look at it, then try again", n.Label,
			cmp.Or(now.Target(), api.OverNothing))
	}
	return conflict("%s was changed by %s at %s and now leads to %s; look at that version, then try "+
		"again", n.Label, names.Author(now.By, now.Person), now.At.Format(time.RFC3339), now.Target())
}
