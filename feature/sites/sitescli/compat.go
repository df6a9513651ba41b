// Delete this file when support for release 0.4 and earlier ends.

package sitescli

import (
	"net/http"
	"strings"

	"github.com/underlay/underlay/cli"
)

// refusesField reports whether a peer of a release before 0.4 has refused a field of a request.
func refusesField(err error, field string) bool {
	return cli.IsStatus(err, http.StatusBadRequest) && strings.Contains(err.Error(), `"`+field+`"`) &&
		strings.Contains(err.Error(), "unknown field")
}
