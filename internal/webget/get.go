// Package webget is the HTTP client for content from other servers: gateways, pinning services and
// buckets. Connections have an idle timeout, and errors show no credentials.
//
// Start reading at [Get].
package webget

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	"github.com/underlay/underlay/internal/httperr"
	"github.com/underlay/underlay/internal/weburl"
)

// StatusError is a response with an error status.
type StatusError struct {
	error
	Status int
	Wait   time.Duration // from Retry-After
}

// HTTPStatus returns the status, for httperr.Status.
func (e StatusError) HTTPStatus() int { return e.Status }

// Get returns the body at a URL, which the caller must close. An error status is a [StatusError].
func Get(ctx context.Context, client *http.Client, url string,
	header http.Header) (io.ReadCloser, error) {
	resp, err := send(ctx, client, url, header)
	if err != nil {
		return nil, err
	}
	return checkedBody{resp.Body, resp}, nil
}

func send(ctx context.Context, client *http.Client, url string,
	header http.Header) (*http.Response, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return nil, weburl.RedactError(err)
	}
	req.Header = header
	resp, err := client.Do(req)
	if err != nil {
		return nil, weburl.RedactError(err)
	}
	if resp.StatusCode >= http.StatusMultipleChoices {
		defer resp.Body.Close()
		wait, _ := httperr.RetryAfter(resp.Header, time.Now())
		return nil, StatusError{
			fmt.Errorf("%s answers %s%s", weburl.URL(url).Bare(), resp.Status, explanation(resp.Body)),
			resp.StatusCode, wait}
	}
	return resp, nil
}

// JoinURL returns a URL below the address of a server. The address may end with a usual path, and
// may have a query, such as a token.
func JoinURL(address, usual, path, query string) string {
	address, _, _ = strings.Cut(address, "#")
	base, own, _ := strings.Cut(address, "?")
	base = strings.TrimSuffix(base, "/")
	if strings.Count(base, "/") > len("//") { // the host may have the name of the path
		base = strings.TrimSuffix(base, usual)
	}
	return strings.TrimSuffix(base+path+"?"+strings.Trim(query+"&"+own, "&"), "?")
}

// GatewayURL returns the URL of a CID at a gateway.
func GatewayURL(gateway, cid, query string) string {
	return JoinURL(gateway, "/ipfs", "/ipfs/"+cid, query)
}

// Via is the Via header of a peer that asks another gateway for a block. CDNs forward that header,
// and append their own names.
const Via = "1.1 underlay-fetch"

// FromPeer reports whether a request has the header [Via]. Passing it on to a further gateway could
// form a loop.
func FromPeer(h http.Header) bool { return strings.Contains(strings.Join(h["Via"], ","), Via) }

// explanation returns the reason in an error response from a pinning service or an IPFS Cluster,
// prefixed with a colon.
func explanation(body io.Reader) string {
	const longest = 250
	var e struct {
		Message string `json:"Message"`
		Error   struct {
			Reason  string `json:"Reason"`
			Details string `json:"Details"`
		} `json:"Error"`
	}
	_ = json.NewDecoder(io.LimitReader(body, 4<<10)).Decode(&e) // other bodies explain nothing
	switch text := cmp.Or(e.Error.Details, e.Error.Reason, e.Message); {
	case len(text) > longest:
		return ": " + strings.ToValidUTF8(text[:longest], "") + "…"
	case text != "":
		return ": " + text
	}
	return ""
}

// checkedBody is a body that fails if the server reports an error in the trailer.
type checkedBody struct {
	io.ReadCloser
	response *http.Response
}

func (b checkedBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	if err == io.EOF {
		if text := b.response.Trailer.Get("X-Stream-Error"); text != "" {
			err = fmt.Errorf("the server broke off: %s", text)
		}
	}
	return n, err
}
