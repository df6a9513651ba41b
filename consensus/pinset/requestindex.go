package pinset

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/cockroachdb/pebble/v2"
	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/internal/database"
)

// The request index lets the pinning service list and count requests without reading the others. It
// is a background index, see backgroundindex.go. Its keys follow prefixRequests:
//
//	'c', group, length, prefix of TIME   the number of the group's requests with that prefix
//	'g', TIME                            the groups of a request, each after its length
//	'm', group, TIME                     no value; for each request of the group
//
// The counted prefixes have from minCounted to maxCounted digits, in steps of countedStep. They
// stand for about 200 days, 19 hours, 4 minutes and a second.
const (
	minCounted  = 5
	maxCounted  = 11
	countedStep = 2
	timeDigits  = 16
)

func groupsKey(time string) []byte { return []byte(prefixRequests + "g" + time) }

func (g RequestGroup) memberKey(time string) []byte {
	if g.isByMetadata() {
		return []byte(string(g) + time)
	}
	return append(appendTerm([]byte(prefixRequests+"m"), string(g)), time...)
}

// countKey returns the key of the count that covers a time, among the counts of so many digits.
func (g RequestGroup) countKey(digits int, time string) []byte {
	key := append(appendTerm([]byte(prefixRequests+"c"), string(g)), byte(digits))
	return append(key, time[:min(digits, len(time))]...)
}

// countBelow returns the number of the group's requests whose TIME sorts before a text.
func (g RequestGroup) countBelow(it *pebble.Iterator, time string) (n int, err error) {
	counted := "" // the requests before this prefix of time are in n
	for digits := minCounted; digits <= maxCounted; digits += countedStep {
		it.SetBounds(g.countKey(digits, counted), g.countKey(digits, time))
		for it.First(); it.Valid(); it.Next() {
			n += int(bigEndian(it.Value()))
		}
		if err := it.Error(); err != nil {
			return 0, err
		}
		counted = time[:min(digits, len(time))]
	}
	it.SetBounds(g.memberKey(counted), g.memberKey(time))
	for it.First(); it.Valid(); it.Next() {
		n++
	}
	return n, it.Error()
}

// requestIndexer writes changes of the request index to a batch.
type requestIndexer struct {
	store  *Store
	batch  database.Batch
	read   func(key []byte) ([]byte, error) // reads the state as it is after the batch
	counts map[string]int64                 // the changes of the counts, by key
}

func newRequestIndexer(s *Store, batch database.Batch,
	read func([]byte) ([]byte, error)) *requestIndexer {
	return &requestIndexer{s, batch, read, make(map[string]int64)}
}

// update makes the index agree with the state for one TIME. Call it once for each TIME in a batch.
func (x *requestIndexer) update(time string) error {
	stored, err := x.store.value(groupsKey(time))
	if err != nil {
		return err
	}
	var before []RequestGroup
	in := newReader(stored)
	for len(in.Rest) > 0 {
		before = append(before, RequestGroup(in.Bytes()))
	}
	after, err := x.groupsOf(time)
	if err = errors.Join(err, in.Err); err != nil || slices.Equal(before, after) {
		return err
	}
	var encoded []byte
	for _, g := range after {
		encoded = appendBytes(encoded, []byte(g))
		if !slices.Contains(before, g) {
			x.count(g, time, 1)
			err = errors.Join(err, x.batch.Set(g.memberKey(time), nil, nil))
		}
	}
	for _, g := range before {
		if !slices.Contains(after, g) {
			x.count(g, time, -1)
			// Every request leaves an unfinished group. SingleDelete leaves no lasting tombstone for
			// lists to skip, and is allowed because a key is set only while it is absent.
			err = errors.Join(err, x.batch.SingleDelete(g.memberKey(time), nil))
		}
	}
	if encoded == nil {
		return errors.Join(err, x.batch.Delete(groupsKey(time), nil))
	}
	return errors.Join(err, x.batch.Set(groupsKey(time), encoded, nil))
}

// groupsOf returns the groups of a request, or none if it does not exist. An unreadable request is
// unfinished and unowned, so that the lists that check it report the damage.
func (x *requestIndexer) groupsOf(time string) ([]RequestGroup, error) {
	stored, err := x.read(valueKey(RequestKeys + time))
	if err != nil || stored == nil {
		return nil, err
	}
	_, data, err := splitStored(stored)
	if err != nil {
		return nil, err
	}
	r, owner, readable := ownerOfRequest(data)
	unfinished := true
	if readable {
		if unfinished, err = x.isUnfinished(time, r); err != nil {
			return nil, err
		}
	}
	groups := []RequestGroup{AllRequests.Finished(), owner.Finished()}
	if unfinished {
		groups = []RequestGroup{AllRequests.Unfinished(), owner.Unfinished()}
	}
	if r.Name != "" {
		groups = append(groups, RequestsNamed(r.Name))
	}
	for i, g := range groups { // two groups with the same keys must be equal
		groups[i] = g[:min(len(g), maxTermBytes)]
	}
	return groups, nil
}

// ownerOfRequest decodes a record, and returns the group of its account.
func ownerOfRequest(data []byte) (r StoredRequest, owner RequestGroup, readable bool) {
	var rest struct {
		Account *string `json:"account"`
	}
	r, err := SplitRequest(data)
	if err != nil || json.Unmarshal(r.Rest, &rest) != nil {
		return r, UnownedRequests, false
	}
	if rest.Account == nil {
		return r, UnownedRequests, true
	}
	return r, RequestsOf(*rest.Account), true
}

func (x *requestIndexer) isUnfinished(time string, r StoredRequest) (bool, error) {
	marker, err := x.read(valueKey(RequestMarkerKeys + r.Cid.String()))
	if err != nil || marker != nil {
		return true, err
	}
	refusal, err := x.read(valueKey(fmt.Sprintf("%s%s%x", refusalKeys, complement(time), r.Secret)))
	if err != nil || refusal != nil {
		return true, err
	}
	pin, err := x.read(pinKey(r.Cid))
	return pin == nil, err
}

// complement converts between a TIME and the microseconds in hex. It returns "" for other texts.
func complement(digits string) string {
	n, err := strconv.ParseUint(digits, 16, 64)
	if err != nil {
		return ""
	}
	return fmt.Sprintf("%016x", ^n)
}

func (x *requestIndexer) count(g RequestGroup, time string, change int64) {
	for digits := minCounted; digits <= maxCounted && g.isCounted(); digits += countedStep {
		x.counts[string(g.countKey(digits, time))] += change
	}
}

// writeCounts writes the counts that the calls of update have changed.
func (x *requestIndexer) writeCounts() error {
	for key, change := range x.counts {
		x.store.indexedRequests = true
		n, err := x.store.number(key)
		if err != nil {
			return err
		}
		if n += uint64(change); n == 0 {
			err = x.batch.Delete([]byte(key), nil)
		} else {
			err = x.batch.Set([]byte(key), binary.BigEndian.AppendUint64(nil, n), nil)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// updateRequests updates the request index for the changed pins and values of a batch.
func (a *batchApplier) updateRequests(cids []clusterapi.Cid, values []string) error {
	times, err := a.affectedRequests(cids, values)
	if err != nil || len(times) == 0 {
		return err
	}
	x := newRequestIndexer(a.Store, a.batch, func(key []byte) ([]byte, error) {
		s, err := a.slot(key)
		if err != nil {
			return nil, err
		}
		return s.value, nil
	})
	slices.Sort(times)
	for _, time := range slices.Compact(times) {
		if err := x.update(time); err != nil {
			return err
		}
	}
	return x.writeCounts()
}

// affectedRequests returns the TIME of each request whose groups may have changed, in no order.
func (a *batchApplier) affectedRequests(cids []clusterapi.Cid,
	values []string) (times []string, err error) {
	var marked []string // CIDs
	for _, key := range values {
		if time, ok := strings.CutPrefix(key, RequestKeys); ok {
			times = append(times, time)
		} else if c, ok := strings.CutPrefix(key, RequestMarkerKeys); ok {
			marked = append(marked, c)
		} else if id, ok := strings.CutPrefix(key, refusalKeys); ok {
			times = append(times, complement(id[:min(len(id), timeDigits)]))
		} else if strings.HasPrefix(key, RequestCidKeys) {
			times = append(times, key[strings.LastIndexByte(key, '/')+1:])
		}
	}
	if !a.indexedRequests || len(cids) == 0 && len(marked) == 0 {
		return times, nil
	}
	stored, err := a.storedRequestsFor(cids, marked)
	return append(times, stored...), err
}

// storedRequestsFor returns the TIME of each stored request for a marked CID, or for a pin that the
// batch creates or removes.
func (a *batchApplier) storedRequestsFor(pins []clusterapi.Cid,
	marked []string) (times []string, err error) {
	// Without any indexed request, there is nothing to update. The build indexes the others.
	it, err := a.db.NewIter(between([]byte(prefixRequests+"c"), []byte(prefixRequests+"d")))
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, it.Close()) }()
	if !it.First() {
		return nil, nil
	}
	for _, c := range pins {
		if s := a.slots[string(pinKey(c))]; present(s.before) != present(s.value) {
			marked = append(marked, c.String())
		}
	}
	slices.Sort(marked)
	for _, c := range slices.Compact(marked) {
		prefix := valueKey(RequestCidKeys + c + "/")
		it.SetBounds(prefix, append(slices.Clip(prefix), 0xff))
		for it.First(); it.Valid(); it.Next() {
			times = append(times, string(it.Key()[len(prefix):]))
		}
		if err := it.Error(); err != nil {
			return nil, err
		}
	}
	return times, nil
}
