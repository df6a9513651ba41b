package itest

import (
	"bytes"
	"encoding/json"
	"errors"
	"mime/multipart"
	"net/http"
	"net/url"
)

// UploadLink returns the path and the query of a new upload link, which suit the gateway of every
// peer. terms is the JSON body of the request.
func (p *Peer) UploadLink(terms string) (string, error) {
	answer, err := p.post(p.PSA+"/uploads/links", terms)
	if err != nil {
		return "", err
	}
	var link struct{ URL string }
	if err := json.Unmarshal(answer, &link); err != nil {
		return "", err
	}
	u, err := url.Parse(link.URL)
	if err != nil {
		return "", err
	}
	return u.RequestURI(), nil
}

// UploadByLink sends a file to a link on the peer's gateway, without a credential. The error of a
// spent link comes with its first result.
func (p *Peer) UploadByLink(link, name string, content []byte) (made PinRequest, err error) {
	visitor := p.newClient()
	defer visitor.CloseIdleConnections()
	body, contentType := imageForm(name, content)
	resp, err := visitor.Post(p.Gateway+link, contentType, body)
	if err != nil {
		return made, err
	}
	answer, err := ReadResponse(resp)
	if refused, ok := errors.AsType[*StatusError](err); ok && refused.Code == http.StatusConflict {
		answer = []byte(refused.Body)
	} else if err != nil {
		return made, err
	}
	err = errors.Join(err, json.Unmarshal(answer, &made))
	return made, err
}

// UploadRequest sends a file to the peer's pinning service, which makes a request for it.
func (p *Peer) UploadRequest(name string, content []byte) error {
	body, contentType := imageForm(name, content)
	_, err := p.send(http.MethodPost, p.PSA+"/uploads", body, contentType)
	return err
}

// imageForm returns a form with one file, which it declares to be an image.
func imageForm(name string, content []byte) (body *bytes.Buffer, contentType string) {
	body = new(bytes.Buffer) // writing to it never fails
	form := multipart.NewWriter(body)
	part, _ := form.CreatePart(map[string][]string{"Content-Type": {"image/png"},
		"Content-Disposition": {multipart.FileContentDisposition("file", name)}})
	_, _ = part.Write(content)
	_ = form.Close()
	return body, form.FormDataContentType()
}
