package pages

import (
	"net/url"
	"strings"
	"unicode/utf8"
)

// This file has the value of ?filename= in the links of listings. The official conformance suite
// requires those links to encode non-ASCII characters twice, as kubo's do.

// filenameInLink returns the value that Filename turns into a name. A template encodes it again.
func filenameInLink(name string) string {
	var encoded strings.Builder
	for _, c := range name {
		if c < utf8.RuneSelf {
			encoded.WriteRune(c)
		} else {
			encoded.WriteString(url.QueryEscape(string(c)))
		}
	}
	if Filename(encoded.String()) != name {
		return name
	}
	return encoded.String()
}

// Filename returns the file name in a decoded value of ?filename=. It decodes the value again if
// all its percent signs encode non-ASCII characters.
func Filename(value string) string {
	if !strings.Contains(value, "%") {
		return value
	}
	for _, after := range strings.Split(value, "%")[1:] {
		if after == "" || after[0] < '8' {
			return value
		}
	}
	name, err := url.PathUnescape(value)
	if err != nil || !utf8.ValidString(name) {
		return value
	}
	return name
}
