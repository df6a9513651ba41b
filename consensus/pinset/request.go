package pinset

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/cockroachdb/pebble/v2"
	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/consensus/space"
)

// The pinning service stores its requests as values with these prefixes. TIME is the complement of
// a request's microseconds in 16 hex digits, so the newest request comes first.
const (
	RequestKeys       = space.PSA + "/r/" // TIME: a record, see SplitRequest
	RequestCidKeys    = space.PSA + "/i/" // CID/TIME: an empty value for each request
	RequestMarkerKeys = space.PSA + "/w/" // CID: a marker that the pin may not be held yet
	// RefusedKeys and ForRequest are documented in package consensus.
	RefusedKeys = space.Quota + "/refused/"
	ForRequest  = "request "
	// refusalKeys, followed by the microseconds and the secret in hex, marks a request that a quota
	// has refused.
	refusalKeys = RefusedKeys + ForRequest
)

// RequestVersion is the first byte of a request's record. The secret follows, then the CID and the
// name with their lengths, and the rest as JSON.
const RequestVersion = 1

// StoredRequest is the record of a request of the pinning service.
type StoredRequest struct {
	Secret [8]byte
	Cid    clusterapi.Cid
	Name   string
	Rest   []byte // a JSON object, whose field "account" is absent before release 0.3
}

// SplitRequest decodes a record, except for its JSON. Rest refers to data.
func SplitRequest(data []byte) (r StoredRequest, err error) {
	in := newReader(data)
	version := in.Take(1)
	copy(r.Secret[:], in.Take(uint64(len(r.Secret))))
	if in.Err == nil && version[0] != RequestVersion {
		return r, fmt.Errorf("version %d is unknown to this program", version[0])
	}
	rawCid, name := in.Bytes(), in.Bytes()
	if in.Err != nil {
		return r, in.Err
	}
	r.Cid, err = clusterapi.CastCid(rawCid)
	if err != nil {
		return r, fmt.Errorf("%w: %w", ErrCorrupt, err)
	}
	r.Name, r.Rest = string(name), in.Rest
	return r, nil
}

// RequestGroup names a set of requests in the request index or the metadata index.
type RequestGroup string

// These groups have no requests of their own: read their halves Finished and Unfinished.
const (
	// AllRequests has the requests of everybody.
	AllRequests RequestGroup = "*"
	// UnownedRequests has the requests whose record names no account, or is unreadable.
	UnownedRequests RequestGroup = "?"
)

// RequestsOf returns the group of an account's requests. Like AllRequests, it has two halves.
func RequestsOf(account string) RequestGroup { return RequestGroup("a" + account) }

// Unfinished returns the half of a group whose requests have a marker, a refusal, or no pin.
func (g RequestGroup) Unfinished() RequestGroup { return "u" + g }

// Finished returns the other half of a group. The content of those requests is held.
func (g RequestGroup) Finished() RequestGroup { return "f" + g }

// RequestsNamed returns a group with all requests of a name, which must not be empty. It may have
// other requests too, because long names are truncated. It has no halves and no counts.
func RequestsNamed(name string) RequestGroup { return namedRequests + RequestGroup(name) }

const namedRequests = "n"

func (g RequestGroup) isCounted() bool {
	return !strings.HasPrefix(string(g), namedRequests) && !g.isByMetadata()
}

// HasRequestIndex reports whether the request index is complete. If it is not, the results of
// Requests and CountRequests are incomplete. All three calls should share a read snapshot.
func (s *Store) HasRequestIndex(ctx context.Context) (bool, error) {
	return s.hasIndex(ctx, keyBuilt)
}

// HasMetadataIndex is like HasRequestIndex, for the groups of [RequestGroup.WithMetadata].
func (s *Store) HasMetadataIndex(ctx context.Context) (bool, error) {
	return s.hasIndex(ctx, keyMetadataBuilt)
}

func (s *Store) hasIndex(ctx context.Context, markKey string) (complete bool, err error) {
	err = s.withIterator(ctx, func(it *pebble.Iterator) (err error) {
		complete, err = isBuilt(it, markKey)
		return err
	})
	return complete, err
}

// Requests returns the first limit records with from <= key < to that are in all groups, ordered by
// key. There must be a group, limit must be positive, and both keys must begin with RequestKeys.
func (s *Store) Requests(ctx context.Context, groups []RequestGroup, from, to string,
	limit int) (found []Value, err error) {
	first, end := requestTimes(from, to)
	err = s.withIterator(ctx, func(it *pebble.Iterator) error {
		var keys []string
		err := s.intersect(ctx, it, groups, first, end, func(time []byte) bool {
			keys = append(keys, RequestKeys+string(time))
			return len(keys) < limit
		})
		if err != nil {
			return err
		}
		it.SetBounds(valueKey(from), valueKey(max(from, to)))
		for _, key := range keys {
			v, err := seekValue(it, key)
			if err != nil {
				return err
			}
			found = append(found, v)
		}
		return nil
	})
	return found, err
}

// intersect calls yield with each TIME in all groups with first <= TIME < end, until yield returns
// false. The groups take turns to seek the latest candidate, so the smallest group bounds the cost.
func (s *Store) intersect(ctx context.Context, it *pebble.Iterator, groups []RequestGroup,
	first, end string, yield func(time []byte) bool) (err error) {
	ranges, prefixes := make([]keyRange, len(groups)), make([][]byte, len(groups))
	for i, g := range groups {
		members, cloneErr := it.Clone(pebble.CloneOptions{
			IterOptions: between(g.memberKey(first), g.memberKey(end))})
		if cloneErr != nil {
			return cloneErr
		}
		defer func() { err = errors.Join(err, members.Close()) }()
		prefixes[i] = g.memberKey("")
		ranges[i] = keyRange{Iterator: members, prefix: len(prefixes[i])}
	}
	var key []byte
	candidate, agreeing := []byte(first), 0
	for i := 0; ; i = (i + 1) % len(ranges) {
		if err := s.interrupted(ctx); err != nil {
			return err
		}
		key = append(append(key[:0], prefixes[i]...), candidate...)
		if !ranges[i].SeekGE(key) {
			return ranges[i].Error()
		}
		if time := ranges[i].key(); !bytes.Equal(time, candidate) {
			candidate, agreeing = append(candidate[:0], time...), 0
		}
		agreeing++
		if agreeing < len(ranges) {
			continue
		}
		if !yield(candidate) {
			return nil
		}
		candidate, agreeing = append(candidate, 0), 0 // the smallest text after this TIME
	}
}

// seekValue reads a value that an index refers to.
func seekValue(it *pebble.Iterator, key string) (Value, error) {
	if it.SeekGE(valueKey(key)) && string(it.Key()[1:]) == key {
		return decodeValue(key, append([]byte{}, it.Value()...))
	}
	if err := it.Error(); err != nil {
		return Value{}, err
	}
	return Value{}, fmt.Errorf("%w: the index has a missing value, %s", ErrCorrupt, key)
}

// CountRequests returns the number of records that Requests would return without a limit. For a
// single group with counts, it reads a bounded number of counts, and the index keys of about a
// second at each end of the range. Otherwise it reads the index keys of all matches.
func (s *Store) CountRequests(ctx context.Context, groups []RequestGroup,
	from, to string) (n int, err error) {
	first, end := requestTimes(from, to)
	err = s.withIterator(ctx, func(it *pebble.Iterator) error {
		g := groups[0]
		if len(groups) > 1 || !g.isCounted() {
			return s.intersect(ctx, it, groups, first, end, func([]byte) bool {
				n++
				return true
			})
		}
		skipped, err := g.countBelow(it, first)
		if err != nil {
			return err
		}
		n, err = g.countBelow(it, end)
		n -= skipped
		return err
	})
	return n, err
}

// requestTimes returns the part TIME of both ends of a range of records.
func requestTimes(from, to string) (first, end string) {
	return strings.TrimPrefix(from, RequestKeys), strings.TrimPrefix(max(from, to), RequestKeys)
}

// withIterator calls f with an iterator over the state that reads under ctx see.
func (s *Store) withIterator(ctx context.Context, f func(*pebble.Iterator) error) error {
	if err := s.enter(); err != nil {
		return err
	}
	defer s.mu.RUnlock()
	it, err := s.sourceFor(ctx).NewIter(nil)
	if err == nil {
		err = errors.Join(f(it), it.Close())
	}
	if err != nil {
		return fmt.Errorf("read the index of requests: %w", err)
	}
	return nil
}
