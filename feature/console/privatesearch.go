package console

import (
	"context"
	"path"
	"strings"

	"github.com/underlay/underlay/feature/s3/buckets"
	"github.com/underlay/underlay/internal/human"
)

// searchedObjects is how many private files a search reads.
const searchedObjects = 20_000

// findPrivate returns up to entriesShown of the user's own private files whose paths match.
// complete is false if the search has reached a limit, or a read has failed.
func (ps privateStore) findPrivate(c *call, words matcher) (found []row, complete bool) {
	b, err := ps.ownBucket(c)
	if b == nil {
		return nil, err == nil
	}
	q := buckets.Query{Limit: searchedObjects}
	may, err := b.Permission(c.r)
	if err != nil || may(buckets.AccessRequest{Action: buckets.ListBucket, List: q}) != nil {
		return nil, false
	}
	ctx, cancel := context.WithTimeout(c.ctx, scanTimeout)
	defer cancel()
	page, err := b.List(ctx, q)
	for _, o := range page.Objects {
		folder, name := path.Split(o.Key)
		if name == "" || !words.matches(o.Key) {
			continue
		}
		if len(found) == entriesShown {
			return found, false
		}
		if shown := rowOfObject(c, b, o, folder, may); shown.Link != "" {
			found = append(found, row{Name: name, Size: human.Size(uint64(o.Size)), Kind: shown.Kind,
				Page: bucketPath(b.Name, folder), In: strings.TrimSuffix(privateTitle+"/"+folder, "/"),
				Open: shown.Link, Download: shown.Download})
		}
	}
	return found, err == nil && !page.More
}
