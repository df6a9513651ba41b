// This file can be deleted with support for release 0.4, whose errors have no code.

package cli

import (
	"net/http"
	"strings"
)

// refusesField reports whether a peer of a release before 0.4 has refused a field of a request.
func refusesField(err error, field string) bool {
	return isStatus(err, http.StatusBadRequest) && strings.Contains(err.Error(), `"`+field+`"`) &&
		strings.Contains(err.Error(), "unknown field")
}
