package s3

import (
	"net/http"

	"github.com/gofiber/fiber/v3"
	"github.com/versity/versitygw/auth"
	"github.com/versity/versitygw/s3api/controllers"
	"github.com/versity/versitygw/s3api/middlewares"

	"github.com/underlay/underlay/feature/s3/buckets"
)

// customSetting is a setting of buckets for which versitygw checks only the signature.
type customSetting struct {
	readAction, writeAction auth.Action
	get                     func(*buckets.Bucket) (document string, err error)
	put                     func(b *buckets.Bucket, document []byte) error
	remove                  func(*buckets.Bucket) error
}

// serveSetting returns the controller that reads, replaces or deletes a setting.
func (c *call) serveSetting(s customSetting) controllers.Controller {
	return func(ctx fiber.Ctx) (*controllers.Response, error) {
		out := &controllers.Response{}
		return out, c.translate(c.applySetting(ctx, s, out), c.firstBucket.Name)
	}
}

func (c *call) applySetting(ctx fiber.Ctx, s customSetting, out *controllers.Response) error {
	b, action := c.firstBucket, s.writeAction
	if c.r.Method == http.MethodGet {
		action = s.readAction
	}
	if err := c.mayConfigure(action); err != nil {
		return err
	}
	switch c.r.Method {
	case http.MethodDelete:
		out.MetaOpts = &controllers.MetaOptions{Status: http.StatusNoContent}
		return s.remove(b)
	case http.MethodPut:
		// This also compares the body with its signed hash. The limit is versitygw's for a setting.
		read := middlewares.ReadRequestBody(middlewares.PutObjectLockConfigurationBodyLimit)
		if err := read(ctx); err != nil {
			return err
		}
		if err := middlewares.VerifyChecksums(false, true, false)(ctx); err != nil {
			return err
		}
		return s.put(b, ctx.BodyRaw())
	}
	document, err := s.get(b)
	if err != nil {
		return err
	}
	out.Data = []byte(document)
	return nil
}

// storedDocument returns the get function of a setting that is a document. Without the document it
// fails with the given code and text.
func storedDocument(kind, code, text string) func(*buckets.Bucket) (string, error) {
	return func(b *buckets.Bucket) (string, error) {
		if b.Documents[kind] == "" {
			return "", refusal(http.StatusNotFound, code, "%s", text)
		}
		return b.Documents[kind], nil
	}
}
