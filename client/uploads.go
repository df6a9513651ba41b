package client

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"mime/multipart"
	"net/http"
	"strings"

	"github.com/underlay/underlay/api"
)

// CreateUploadLink returns a link with which anybody can upload one file for the caller's account.
func (c *Client) CreateUploadLink(ctx context.Context,
	r api.UploadLinkRequest) (api.UploadLink, error) {
	return call[api.UploadLink](ctx, c, route("POST /psa/uploads/links").withBody(r))
}

// Upload stores one file as a request of the pinning service. It returns when enough peers hold the
// file. The name must not be empty.
func (c *Client) Upload(ctx context.Context, name string, meta map[string]string,
	content io.Reader) (api.Upload, error) {
	var frame bytes.Buffer // the form without the file
	form := multipart.NewWriter(&frame)
	if _, err := form.CreateFormFile("file", name); err != nil {
		return api.Upload{}, err
	}
	head := int64(frame.Len())
	if err := form.Close(); err != nil {
		return api.Upload{}, err
	}
	r := route("POST /psa/uploads").param("name", name)
	for key, value := range meta {
		r.query.Set("meta-"+key, value)
	}
	r.header.Set("Content-Type", form.FormDataContentType())
	body := io.MultiReader(io.LimitReader(&frame, head), content, &frame)
	return call[api.Upload](ctx, c, r.withBody(body))
}

// pinningError returns the error in a response of the pinning service. It returns nil for other
// requests and other responses.
func pinningError(r *request, status int, body []byte) *Error {
	var failure struct {
		Error struct {
			Reason  string `json:"reason"`
			Details string `json:"details"`
		} `json:"error"`
	}
	if !strings.HasPrefix(r.path, "/psa/") || json.Unmarshal(body, &failure) != nil ||
		failure.Error.Reason == "" {
		return nil
	}
	e := &Error{Status: status, Message: failure.Error.Details}
	switch {
	case failure.Error.Reason == "INSUFFICIENT_FUNDS":
		e.Code = api.CodeOverQuota
	case status == http.StatusNotFound: // the client's routes name no request
		e.Code = api.CodeUnknownRoute
	}
	return e.withCode()
}
