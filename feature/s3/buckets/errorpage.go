package buckets

import (
	"context"
	"encoding/xml"
)

// errorFile is the page that the gateway serves for missing paths. A bucket's error document
// appears in its website under this name, as well as under its own key.
const errorFile = "404.html"

// errorKeyIn returns the key of the error document in a website configuration, or "".
func errorKeyIn(config string) string {
	var parsed struct {
		ErrorDocument struct {
			Key string `xml:"Key"`
		} `xml:"ErrorDocument"`
	}
	if xml.Unmarshal([]byte(config), &parsed) != nil || checkKey(parsed.ErrorDocument.Key) != nil {
		return "" // the configuration is invalid, or names no valid object key
	}
	return parsed.ErrorDocument.Key
}

// shownAt returns the object that a website has at a key. For errorFile that is the error document,
// if it exists.
func (b *Bucket) shownAt(ctx context.Context, key, errorKey string) (Object, error) {
	if key == errorFile && errorKey != "" {
		page, err := b.head(ctx, errorKey)
		if err != nil || page.isOnIPFS() {
			page.Key = errorFile
			return page, err
		}
	}
	return b.head(ctx, key)
}
