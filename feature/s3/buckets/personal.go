package buckets

import (
	"crypto/rand"
	"strings"
)

// The console keeps the files that a user stores for "Only me" in a personal bucket.

const (
	// PersonalPrefix begins the names of personal buckets.
	PersonalPrefix = "private-files-"
	// personalSuffix is the number of random characters that follow PersonalPrefix.
	personalSuffix = 6
)

// NewPersonalName returns a random name for a personal bucket.
func NewPersonalName() string {
	return PersonalPrefix + strings.ToLower(rand.Text()[:personalSuffix])
}

// TakesPersonalFiles reports whether the console may store a user's private uploads in the bucket.
// A policy or any other document rules that out, because others may be allowed to read the bucket.
func (b *Bucket) TakesPersonalFiles() bool {
	if !strings.HasPrefix(b.Name, PersonalPrefix) || !b.IsPrivate() {
		return false
	}
	for _, document := range b.Documents {
		if document != "" {
			return false
		}
	}
	return true
}

// IsPersonal reports whether the bucket may have private uploads of the console. A bucket that the
// console has named stays personal with a document, such as a tag. It also stays so on IPFS,
// because its uploads remain private there.
func (b *Bucket) IsPersonal() bool {
	suffix, ok := strings.CutPrefix(b.Name, PersonalPrefix)
	wasPrivate := b.IsPrivate() || !b.KindChanged.IsZero()
	return ok && len(suffix) == personalSuffix && wasPrivate || b.TakesPersonalFiles()
}
