package client

import (
	"bytes"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"strings"
)

// ErrNotAPI means that another server has responded, such as a peer's gateway or a proxy. If the
// response has an error status, the error is an [*Error] too.
var ErrNotAPI = errors.New("not the API of a peer")

var pageTitle = regexp.MustCompile(`(?i)<title>([^<]+)`)

func isPage(resp *http.Response) bool {
	return strings.HasPrefix(resp.Header.Get("Content-Type"), "text/html")
}

// otherServer returns an [ErrNotAPI] that names the sender of a response in one line. It returns
// nil if the API may have sent the response.
func (c *Client) otherServer(resp *http.Response, body []byte) error {
	var server string
	switch h := resp.Header; {
	case h.Get("X-Ipfs-Path") != "",
		strings.Contains(h.Get("Access-Control-Expose-Headers"), "X-Ipfs-Path"):
		server = "a gateway"
	case h.Get("X-Amz-Request-Id") != "":
		server = "an S3 endpoint"
	case bytes.HasPrefix(body, []byte(`{"error":{"reason":`)):
		server = "a pinning service"
	case isPage(resp) && strings.Contains(c.URL()+"/", "/ui/"):
		return fmt.Errorf("%s is the console, %w; leave out /ui", c.URL(), ErrNotAPI)
	case isPage(resp), bytes.HasPrefix(body, []byte("<")):
		// The address may be right: a load balancer sends such a page while its peers are down.
		summary := resp.Status
		if title := pageTitle.FindSubmatch(body); title != nil {
			summary = string(bytes.TrimSpace(title[1]))
		}
		return fmt.Errorf("a web server or proxy answers at %s, %w: %.80q", c.URL(), ErrNotAPI, summary)
	default:
		return nil
	}
	return fmt.Errorf("%s is %s, %w, whose port is 9095 by default", c.URL(), server, ErrNotAPI)
}
