package human

import (
	"cmp"
	"strings"

	"github.com/underlay/underlay/api"
)

// OtherReaders describes who can read a bucket besides its owner, with one phrase for each way.
func OtherReaders(b api.Bucket) (phrases []string) {
	ways := map[string]string{
		api.ThroughIPFS:    "with a CID",
		api.ThroughWebsite: "on the website",
		api.ThroughACL:     "by the ACL",
		api.ThroughPolicy:  "by the policy",
	}
	for _, r := range b.Readers {
		who := r.Who
		switch who {
		case api.ReadersOwner:
			continue
		case api.ReadersAccounts:
			who = "other accounts"
		}
		phrase := who + " " + cmp.Or(ways[r.Through], "by "+r.Through)
		if len(r.Keys) > 0 {
			phrase += " (" + strings.Join(r.Keys, ", ") + ")"
		}
		if r.Limited {
			phrase += ", with restrictions"
		}
		phrases = append(phrases, phrase)
	}
	return phrases
}
