package webget

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"slices"
)

// listRedirects bounds the redirects of GetList.
const listRedirects = 10

// nextLink matches a header Link that has the relation "next".
var nextLink = regexp.MustCompile(`(?i)>[^<]*;\s*rel\s*=\s*(?:"(?:[^"]*\s)?)?next(?:[\s",;]|$)`)

// GetList is [Get] with [SecureRedirects], for a list of pins. It also reports whether the response
// links to a next page.
func GetList(ctx context.Context, client *http.Client, url string,
	header http.Header) (body io.ReadCloser, hasNextPage bool, err error) {
	secure := *client
	secure.CheckRedirect = SecureRedirects(listRedirects)
	resp, err := send(ctx, &secure, url, header)
	if errors.Is(err, ErrInsecureRedirect) {
		err = fmt.Errorf("%w; ask the publisher for an https URL, or make this URL the source if you "+
			"accept that others can alter the list", err)
	}
	if err != nil {
		return nil, false, err
	}
	hasNextPage = slices.ContainsFunc(resp.Header.Values("Link"), nextLink.MatchString)
	return checkedBody{resp.Body, resp}, hasNextPage, nil
}

// ErrInsecureRedirect reports a refused redirect. The client's error names the target before it.
var ErrInsecureRedirect = errors.New("redirected from https to this unencrypted URL")

// SecureRedirects returns a function for [http.Client.CheckRedirect] that follows up to limit
// redirects, but none from https to another scheme. Lists need it, because no CID verifies them.
func SecureRedirects(limit int) func(*http.Request, []*http.Request) error {
	return func(req *http.Request, via []*http.Request) error {
		switch {
		case len(via) > limit:
			return fmt.Errorf("more than %d redirects", limit)
		case via[len(via)-1].URL.Scheme == "https" && req.URL.Scheme != "https":
			return ErrInsecureRedirect
		}
		return nil
	}
}
