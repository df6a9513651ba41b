package buckets

import (
	"cmp"
	"context"
	"fmt"
	"iter"
	"math"
	"strings"
)

// Query selects one page of a listing of objects.
type Query struct {
	Prefix string
	// Delimiter, as in S3, separates folders: a key that contains it after Prefix is listed as a
	// folder, which ends at that first delimiter.
	Delimiter string
	// After and AfterVersion are Last and LastVersion of the previous page.
	After, AfterVersion string
	Limit               int
	Versions            bool // also lists earlier versions and delete markers
}

// Page is one page of a listing of objects, ordered by the bytes of the keys.
type Page struct {
	Objects []Object
	Folders []string
	More    bool
	// Last is the last key or folder, and LastVersion the version of that key.
	Last, LastVersion string
}

// FolderOf returns the folder (S3's common prefix) that is listed in place of a key, or "".
func (q Query) FolderOf(key string) string {
	rest, ok := strings.CutPrefix(key, q.Prefix)
	if i := strings.Index(rest, q.Delimiter); ok && q.Delimiter != "" && i >= 0 {
		return key[:len(q.Prefix)+i+len(q.Delimiter)]
	}
	return ""
}

// start returns the smallest key that the page may have.
func (q Query) start() string {
	if folder := q.FolderOf(q.After); folder != "" {
		return folder + endOfPrefix
	}
	if q.AfterVersion != "" {
		return max(q.Prefix, q.After)
	}
	return max(q.Prefix, q.After+nextKey)
}

// List returns one page of a listing. It skips over each folder (S3's common prefix) with one seek,
// however many objects the folder has.
func (b *Bucket) List(ctx context.Context, q Query) (p Page, err error) {
	for from := q.start(); from != "" && q.Limit > 0; {
		objects := b.matchingVersions(ctx, q, from)
		from = ""
		for o, err := range objects {
			if err != nil {
				return Page{}, err
			}
			if len(p.Objects)+len(p.Folders) == q.Limit {
				p.More = true
				return p, nil
			}
			if folder := q.FolderOf(o.Key); folder != "" {
				p.Folders = append(p.Folders, folder)
				p.Last, p.LastVersion = folder, ""
				from = folder + endOfPrefix
				break
			}
			p.Objects = append(p.Objects, o)
			p.Last, p.LastVersion = o.Key, o.Version()
		}
	}
	return p, nil
}

// matchingVersions yields the versions that match q, starting at from. It ignores folders and the
// limit.
func (b *Bucket) matchingVersions(ctx context.Context, q Query, from string) iter.Seq2[Object,
	error] {
	return func(yield func(Object, error) bool) {
		for head, err := range b.heads(ctx, from) {
			if err != nil {
				if !yield(head, err) {
					return
				}
				continue
			}
			if !strings.HasPrefix(head.Key, q.Prefix) {
				return
			}
			before := int64(math.MaxInt64)
			if head.Key == q.After {
				before = cmp.Or(head.stampOf(q.AfterVersion), before)
			}
			if head.Stamp < before && (q.Versions || head.Exists()) && !yield(head, nil) {
				return
			}
			if !q.Versions {
				continue
			}
			for o, err := range b.versionsBefore(ctx, head.Key, min(before, head.Stamp)) {
				if !yield(o, err) {
					return
				}
			}
		}
	}
}

// EarlierVersions yields the earlier versions of a key, latest first.
func (b *Bucket) EarlierVersions(ctx context.Context, key string) iter.Seq2[Object, error] {
	return b.versionsBefore(ctx, key, math.MaxInt64)
}

// Current yields the current objects in order, and an error for each unreadable one.
func (b *Bucket) Current(ctx context.Context) iter.Seq2[Object, error] {
	return b.matchingVersions(ctx, Query{}, "")
}

// Count returns the number and size of the current objects, from this peer's running totals.
func (b *Bucket) Count() (objects, bytes uint64, err error) {
	sums, err := b.s.o.State.Sums(b.keyPrefix(""))
	if err != nil {
		return 0, 0, fmt.Errorf("count the objects of %s: %w", b.Name, err)
	}
	total := sums[b.keyPrefix("o/")].Plus(sums[b.keyPrefix("l/")])
	if total.Unreadable > 0 {
		return 0, 0, fmt.Errorf("count the objects of %s: %d of their records are damaged; restore "+
			"a backup", b.Name, total.Unreadable)
	}
	return uint64(total.Values), uint64(total.Bytes), nil
}
