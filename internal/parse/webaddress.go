package parse

import (
	"net/url"
	"strings"
)

// WebAddress returns the URL in a text, in the forms that [Path] accepts: also without a scheme,
// and defanged. ok is false unless the text has a host.
func WebAddress(text string) (u *url.URL, ok bool) {
	u, err := url.Parse(asURL(strings.TrimFunc(text, isWrapping)))
	return u, err == nil && u.Host != "" && !strings.HasPrefix(text, "//")
}
