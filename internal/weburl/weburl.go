// Package weburl has URLs that may contain credentials.
package weburl

import (
	"errors"
	"fmt"
	"net/url"
	"strings"
)

// Redacted is printed instead of credentials. No valid URL has it, so a printed setting that is
// loaded again is refused.
const Redacted = "(redacted)"

// URL is a URL that fmt, slog, JSON and YAML print without its user, password and query. Convert it
// to a string for a request.
type URL string

// String returns the URL without credentials.
func (u URL) String() string {
	text := string(u)
	if !strings.ContainsAny(text, "@?#") {
		return text
	}
	parsed, err := url.Parse(text)
	if err != nil || parsed.Host == "" {
		return Redacted
	}
	shown := parsed.Scheme + "://"
	if parsed.User != nil {
		shown += Redacted + "@"
	}
	shown += parsed.Host + parsed.EscapedPath()
	if parsed.RawQuery != "" || parsed.Fragment != "" {
		shown += "?" + Redacted
	}
	return shown
}

// Bare returns the URL without credentials and without a placeholder for them, for links.
func (u URL) Bare() string {
	parsed, err := url.Parse(string(u))
	if err != nil || parsed.Host == "" {
		return u.String()
	}
	return (&url.URL{Scheme: parsed.Scheme, Host: parsed.Host, Path: parsed.Path,
		RawPath: parsed.RawPath}).String()
}

// Host returns the host name in lower case, without a port or a trailing dot. It is empty if the
// URL is invalid.
func (u URL) Host() string {
	parsed, err := url.Parse(u.Bare())
	if err != nil {
		return ""
	}
	return strings.TrimSuffix(strings.ToLower(parsed.Hostname()), ".")
}

// Format prints the URL without credentials for every verb.
func (u URL) Format(f fmt.State, verb rune) {
	_, _ = fmt.Fprintf(f, fmt.FormatString(f, verb), u.String())
}

// MarshalText returns the URL without credentials. JSON, YAML and slog use it.
func (u URL) MarshalText() ([]byte, error) { return []byte(u.String()), nil }

// Credentials returns the parts of the URL that it does not print, in all forms in which other
// programs may print them.
func (u URL) Credentials() (parts []string) {
	parsed, err := url.Parse(string(u))
	if err != nil || parsed.Host == "" {
		return nil
	}
	if parsed.User != nil {
		password, _ := parsed.User.Password()
		parts = append(parts, parsed.User.String(), password, url.QueryEscape(password))
	}
	for _, values := range parsed.Query() {
		for _, value := range values {
			parts = append(parts, value, url.QueryEscape(value))
		}
	}
	return parts
}

// CredentialsIn returns the credentials of all URLs in a tree of JSON values.
func CredentialsIn(tree any) (parts []string) {
	switch v := tree.(type) {
	case string:
		return URL(v).Credentials()
	case []any:
		for _, e := range v {
			parts = append(parts, CredentialsIn(e)...)
		}
	case map[string]any:
		for _, e := range v {
			parts = append(parts, CredentialsIn(e)...)
		}
	}
	return parts
}

// redactedError is an error whose text has no credentials.
type redactedError struct {
	error
	text string
}

func (e redactedError) Error() string { return e.text }
func (e redactedError) Unwrap() error { return e.error }

// RedactError removes the credentials from the text of a net/http or net/url error.
func RedactError(err error) error {
	failed, ok := errors.AsType[*url.Error](err)
	if !ok {
		return err
	}
	return redactedError{err, strings.ReplaceAll(err.Error(), fmt.Sprintf("%q", failed.URL),
		fmt.Sprintf("%q", URL(failed.URL)))}
}
