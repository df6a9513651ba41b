package access

import (
	"slices"
	"strings"

	"github.com/underlay/underlay/consensus/space"
)

// Restores returns a function that reports whether a restore writes a key's value. here has the
// keys of all values of the cluster, and force means that it may be in use.
//
// A restore adds accounts and credentials, and replaces and removes none. A cluster in use that has
// credentials gets no others, because they may have been revoked since the backup.
func Restores(here []string, force bool) func(key string) bool {
	isCredential := func(key string) bool {
		return strings.HasPrefix(key, tokenKeys) || strings.HasPrefix(key, userKeys) ||
			strings.HasPrefix(key, s3Keys)
	}
	closed := force && slices.ContainsFunc(here, isCredential)
	return func(key string) bool {
		switch {
		case space.Of(key).Name != space.Access, key == changeKey:
			return true
		case closed && isCredential(key):
			return false
		default:
			return !slices.Contains(here, key)
		}
	}
}
