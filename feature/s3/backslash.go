package s3

import (
	"errors"
	"net/url"
	"reflect"
	"runtime"
	"strings"

	"github.com/gofiber/fiber/v3"
	"github.com/versity/versitygw/s3api/middlewares"
)

// versitygw's DecodeURL treats a backslash as a separator, and refuses a key such as ..\..\x for
// leaving the root. Here a backslash is an ordinary character. isKeyInBucket limits the keys.

// decodeBackslashPath does the work of DecodeURL if the path has a backslash, and reports that.
func decodeBackslashPath(ctx fiber.Ctx) bool {
	path, err := url.PathUnescape(string(ctx.Request().URI().PathOriginal()))
	if err != nil || !strings.Contains(path, `\`) {
		return false
	}
	ctx.Path(path)
	return true
}

// decodeURL is DecodeURL for a request outside of the router.
func decodeURL(ctx fiber.Ctx) error {
	if decodeBackslashPath(ctx) {
		return nil
	}
	return middlewares.DecodeURL(ctx)
}

// allowBackslashes makes the router skip DecodeURL for a path with a backslash. DecodeURL is the
// router's only step that WrapMiddleware has built.
func allowBackslashes(app *fiber.App) error {
	err := errors.New("this version of versitygw has no step that decodes the URL")
	for _, routes := range app.Stack() {
		for _, route := range routes {
			for i, step := range route.Handlers {
				name := runtime.FuncForPC(reflect.ValueOf(step).Pointer()).Name()
				if !strings.Contains(name, ".WrapMiddleware.") {
					continue
				}
				route.Handlers[i], err = func(ctx fiber.Ctx) error {
					if decodeBackslashPath(ctx) {
						return ctx.Next()
					}
					return step(ctx)
				}, nil
			}
		}
	}
	return err
}
