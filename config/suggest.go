package config

import "regexp"

// nameShape matches names of settings. Messages do not repeat other keys: a secret may become part
// of a key, as in "secret:0123", where a space is missing.
var nameShape = regexp.MustCompile(`^[A-Za-z0-9_.-]{1,40}$`)

// shownKey returns a key for messages.
func shownKey(key string) string {
	if nameShape.MatchString(key) {
		return key
	}
	return notName
}

const notName = "(a key that is not a name)"

// didYouMean returns the second half of a message about an unknown name.
func didYouMean(suggestion string) string {
	if suggestion == "" {
		return ""
	}
	return ", did you mean " + suggestion + "?"
}
