package moves

import (
	"cmp"
	"net/url"
	"strings"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/internal/weburl"
)

// A place is the source or target of a move: a path, a URL or a bucket.

func isWeb(place string) bool {
	u, err := url.Parse(place)
	return err == nil && u.Host != "" && (u.Scheme == "http" || u.Scheme == "https")
}

func hasUser(place string) bool {
	u, err := url.Parse(place)
	return err == nil && u.User != nil
}

// hasRawPassword reports whether the password in a URL has an unescaped character such as / or #.
// The URL would then be misparsed, and part of the password be displayed or looked up as a host.
func hasRawPassword(place string) bool {
	if !strings.HasPrefix(place, "http") || !strings.Contains(place, "@") {
		return false
	}
	u, err := url.Parse(place)
	return err != nil || u.User != nil && strings.Contains(u.Path+u.RawQuery+u.Fragment, "@")
}

// redacted returns a path or URL without credentials.
func redacted(place string) string {
	if strings.Contains(place, "://") {
		return weburl.URL(place).Bare()
	}
	return place
}

func placeOf(r api.MoveRequest) string { return redacted(cmp.Or(r.From, r.To, "a list")) }
