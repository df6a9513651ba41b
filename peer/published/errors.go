package published

import (
	"cmp"
	"fmt"
	"net/http"
	"time"

	wire "github.com/underlay/underlay/api"
)

// failure is an error with an HTTP status.
type failure struct {
	status int
	text   string
}

// Error implements error.
func (f failure) Error() string { return f.text }

// HTTPStatus returns the status of the API response.
func (f failure) HTTPStatus() int { return f.status }

func notFound(address string) error {
	return failure{http.StatusNotFound, fmt.Sprintf("there is no published name %q", address)}
}

func invalid(format string, args ...any) error {
	return failure{http.StatusBadRequest, fmt.Sprintf(format, args...)}
}

func forbidden(format string, args ...any) error {
	return failure{http.StatusForbidden, fmt.Sprintf(format, args...)}
}

func conflict(format string, args ...any) error {
	return failure{http.StatusConflict, fmt.Sprintf(format, args...)}
}

func taken(address string) error { return conflict("%s is taken; choose another one", address) }

// operator is the name of the unnamed account in messages.
const operator = "the cluster's operator"

// changed returns the error for a publisher that lost to a concurrent change.
func changed(n wire.Name) error {
	now := n.Current()
	if now.At.IsZero() {
		return conflict("%s now leads to %s; look at it, then try again", n.Label,
			cmp.Or(now.Target(), wire.OverNothing))
	}
	return conflict("%s was changed by %s at %s and now leads to %s; look at that version, then try "+
		"again", n.Label, cmp.Or(now.By, operator), now.At.Format(time.RFC3339), now.Target())
}
