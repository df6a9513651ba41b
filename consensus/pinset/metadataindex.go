package pinset

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"slices"
	"strings"
)

// The metadata index finds the requests of the pinning service by their metadata. It is a
// background index, see backgroundindex.go. Each item of a request has two keys without values, one
// for AllRequests and one for the group of the request's account:
//
//	prefixMetadata, hash of the group and the item, TIME
//
// The hash gives long items short keys. It covers the whole item, so a count needs no records.
const metadataHashBytes = 16

// WithMetadata returns the group of the requests in g that have a metadata item. g must be
// AllRequests, UnownedRequests or the group of an account. The result has no halves and no counts.
func (g RequestGroup) WithMetadata(key, value string) RequestGroup {
	var item []byte
	for _, text := range []string{string(g), key, value} {
		item = appendBytes(item, []byte(text))
	}
	hash := sha256.Sum256(item)
	return prefixMetadata + RequestGroup(hash[:metadataHashBytes])
}

func (g RequestGroup) isByMetadata() bool { return strings.HasPrefix(string(g), prefixMetadata) }

// metadataKeys returns the sorted index keys of a stored request. It returns none if stored is nil,
// or if the record is unreadable.
func metadataKeys(time string, stored []byte) (keys [][]byte, _ error) {
	if !bytes.Contains(stored, []byte(`"meta"`)) { // avoids decoding
		return nil, nil
	}
	_, data, err := splitStored(stored)
	if err != nil {
		return nil, err
	}
	var rest struct {
		Meta map[string]string `json:"meta"`
	}
	r, owner, readable := ownerOfRequest(data)
	if readable && json.Unmarshal(r.Rest, &rest) == nil {
		for key, value := range rest.Meta {
			keys = append(keys, AllRequests.WithMetadata(key, value).memberKey(time),
				owner.WithMetadata(key, value).memberKey(time))
		}
	}
	slices.SortFunc(keys, bytes.Compare)
	return keys, nil
}

// updateMetadata updates the metadata index for the changed values of a batch.
func (a *batchApplier) updateMetadata(values []string) error {
	for _, key := range values {
		time, isRequest := strings.CutPrefix(key, RequestKeys)
		if !isRequest {
			continue
		}
		s := a.slots[string(valueKey(key))]
		before, err := metadataKeys(time, s.before)
		if err != nil {
			return err
		}
		after, err := metadataKeys(time, s.value)
		if err != nil {
			return err
		}
		if err := a.replaceKeys(before, after); err != nil {
			return err
		}
	}
	return nil
}

func (s *indexStep) addMetadata() error {
	return s.walkRequests(func(time string, stored []byte) error {
		keys, err := metadataKeys(time, stored)
		s.writes += len(keys)
		for _, key := range keys {
			err = errors.Join(err, s.requests.batch.Set(key, nil, nil))
		}
		return err
	})
}
