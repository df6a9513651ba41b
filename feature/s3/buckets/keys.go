package buckets

import (
	"context"
	"crypto/sha256"
	"encoding/base64"
	"iter"
	"strings"
	"unicode/utf8"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/records"
)

// Object keys may exceed the key limit of the replicated state, which is part of the log format. A
// long key is split into stems and a remainder. Each stem has an empty record, a link, where the
// key would be. The key continues in a range named after the hash of the link. No short key begins
// with a stem, so a walk that follows the links visits all keys in order.
const (
	// maxKey is the longest key of an object, in bytes.
	maxKey = 1024
	// stemBytes is the length of a stem, rounded up to a whole character.
	stemBytes = 360
)

// Suffixes for building range bounds. Keys are UTF-8.
const (
	nextKey     = "\x00" // appended to a key, gives the next possible key
	endOfPrefix = "\xff" // appended to a prefix, sorts after all keys with that prefix
)

func checkKey(key string) error {
	if len(key) > maxKey {
		return ErrLongKey
	}
	if key == "" || !utf8.ValidString(key) {
		return ErrBadKey
	}
	return nil
}

func digest(text string) string {
	sum := sha256.Sum256([]byte(text))
	return base64.RawURLEncoding.EncodeToString(sum[:])
}

func (b *Bucket) links() records.Table[struct{}] {
	return records.NewTable[struct{}](b.s.o.State, "")
}

// rangeOfLink returns the key prefix of the records that a link leads to.
func (b *Bucket) rangeOfLink(link string) string { return b.keyPrefix("l/" + digest(link) + "/") }

// recordKey returns the key of an object's record, and the links that lead there.
func (b *Bucket) recordKey(key string) (at string, links []string) {
	at = b.keyPrefix("o/")
	for len(key) >= stemBytes {
		n := stemBytes
		for n < len(key) && !utf8.RuneStart(key[n]) {
			n++
		}
		links = append(links, at+key[:n])
		at, key = b.rangeOfLink(at+key[:n]), key[n:]
	}
	return at + key, links
}

// setHead stores the latest version of a key, if its record is still at the given revision.
func (c *change) setHead(o Object, revision uint64) {
	at, links := c.recordKey(o.Key)
	c.touchLinks(links)
	c.add(c.objects().Put(at, o).IfRevision(revision))
}

// touchLinks writes the links that lead to a changed record, which gives each a new revision.
func (c *change) touchLinks(links []string) {
	for _, link := range links {
		c.add(c.links().Put(link, struct{}{}))
	}
}

// deleteHead deletes the only remaining version of a key. It also deletes the key's links, except
// those that other keys share.
func (c *change) deleteHead(ctx context.Context, o Object) error {
	at, links := c.recordKey(o.Key)
	c.add(pinset.DelValueOp(at).IfRevision(o.revision))
	for i := len(links) - 1; i >= 0; i-- {
		// Read the link before the records that it leads to. A long key that is added meanwhile then
		// changes the link's revision, which fails the commit.
		link, err := c.objects().Get(ctx, links[i])
		if err != nil {
			return err
		}
		rest, err := c.s.o.State.ValuesBetween(ctx, c.rangeOfLink(link.ID),
			c.rangeOfLink(link.ID)+endOfPrefix, 2)
		if err != nil {
			return err
		}
		if len(rest) != 1 {
			c.touchLinks(links[:i+1])
			return nil
		}
		c.add(c.objects().Delete(link))
	}
	return nil
}

// recordsBetween yields the records with from <= key < to. Its batches start at one record and
// double, because listings with a delimiter stop after the first. It continues after an unreadable
// record.
func (b *Bucket) recordsBetween(ctx context.Context, from, to string) iter.Seq2[Object, error] {
	return func(yield func(Object, error) bool) {
		ctx, objects := consensus.WithStale(ctx), b.objects()
		for from, size := from, 1; ; size = min(2*size, 128) {
			values, err := b.s.o.State.ValuesBetween(ctx, from, to, size)
			if err != nil {
				yield(Object{}, err)
				return
			}
			for i := range values {
				var o Object
				found, err := objects.Read(values[i : i+1])
				if err == nil {
					o = found[0].Value
					o.storeKey, o.revision = found[0].ID, found[0].Revision
				}
				if !yield(o, err) {
					return
				}
			}
			if len(values) < size {
				return
			}
			from = values[size-1].Key + nextKey
		}
	}
}

// heads yields the latest version of each key >= from, in order. It may be a delete marker.
func (b *Bucket) heads(ctx context.Context, from string) iter.Seq2[Object, error] {
	return func(yield func(Object, error) bool) { b.walk(ctx, b.keyPrefix("o/"), "", from, yield) }
}

// walk yields the heads in the records below a prefix, and follows their links. The argument stems
// is the common beginning of all object keys there. The start key, from, omits that beginning.
func (b *Bucket) walk(ctx context.Context, prefix, stems, from string,
	yield func(Object, error) bool) (more bool) {
	for o, err := range b.recordsBetween(ctx, prefix+from[:min(len(from), stemBytes)],
		prefix+endOfPrefix) {
		if err != nil {
			if !yield(o, err) {
				return false
			}
			continue
		}
		switch rest := o.storeKey[len(prefix):]; {
		case len(rest) < stemBytes:
			o.Key, o.Latest = stems+rest, true
			more = yield(o, nil)
		case strings.HasPrefix(from, rest):
			more = b.walk(ctx, b.rangeOfLink(o.storeKey), stems+rest, from[len(rest):], yield)
		default:
			more = rest < from || b.walk(ctx, b.rangeOfLink(o.storeKey), stems+rest, "", yield)
		}
		if !more {
			return false
		}
	}
	return true
}
