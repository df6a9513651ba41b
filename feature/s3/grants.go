package s3

import (
	"errors"
	"net/http"
	"strings"

	"github.com/gofiber/fiber/v3"
	"github.com/versity/versitygw/s3api/controllers"
	"github.com/versity/versitygw/s3err"
)

// versitygw reads a grant header as a list of bare account IDs, and reports an unknown account
// as an internal error. S3's clients send id="ACCOUNT".

const grantHeaders = "full-control read read-acp write write-acp"

func errGrantee() s3err.APIError {
	return refusal(http.StatusBadRequest, "InvalidArgument", "Name an account that exists, by its "+
		`ID; in a grant header as id="ID". To open a bucket to everybody, use the ACL public-read.`)
}

// isAboutGrantee reports whether versitygw has failed because it does not know a grantee. That
// happens only after it has authorized the request.
//
// Foreign text of versitygw: its own error for this has no type.
func isAboutGrantee(err error) bool {
	return errors.Is(err, errGrantee()) ||
		err != nil && strings.HasPrefix(err.Error(), "accounts does not exist")
}

// withBareGrantees returns a controller that runs another with the grant headers in versitygw's
// form. versitygw has checked the signature.
func (c *call) withBareGrantees(run controllers.Controller) controllers.Controller {
	for permission := range strings.FieldsSeq(grantHeaders) {
		name := grantPrefix + permission
		if list := strings.Join(c.r.Header.Values(name), ","); list != "" {
			c.fast.Request.Header.Del(name)
			c.fast.Request.Header.Set(name, bareGrantees(list))
		}
	}
	return func(ctx fiber.Ctx) (*controllers.Response, error) {
		response, err := run(ctx)
		if isAboutGrantee(err) {
			return response, errGrantee()
		}
		return response, err
	}
}

func bareGrantees(list string) string {
	grantees := strings.Split(list, ",")
	for i, grantee := range grantees {
		grantees[i] = strings.Trim(strings.TrimPrefix(strings.TrimSpace(grantee), "id="), `"`)
	}
	return strings.Join(grantees, ",")
}
