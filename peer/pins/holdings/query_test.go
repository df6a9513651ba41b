package holdings

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"reflect"
	"slices"
	"testing"
	"testing/iotest"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/multiformats/go-multihash"

	"github.com/underlay/underlay/peer/pins/pinstatus"
	"github.com/underlay/underlay/peer/pins/reconcile"
	"github.com/underlay/underlay/test/testkit"
)

// queriedPins returns pins in the order of a query.
func queriedPins(t *testing.T, n int) []clusterapi.Pin {
	t.Helper()
	var pins []clusterapi.Pin
	for i := range n {
		hash, err := multihash.Sum([]byte{byte(i)}, multihash.SHA2_256, -1)
		testkit.Must(t, err)
		pin := clusterapi.PinCid(clusterapi.NewCid(cid.NewCidV1(cid.Raw, hash)))
		pin.ReplicationFactorMin, pin.ReplicationFactorMax = -1, -1
		pin.Timestamp = time.Unix(int64(i+1), 0)
		pins = append(pins, pin)
	}
	slices.SortFunc(pins, func(a, b clusterapi.Pin) int {
		return bytes.Compare(a.Cid.Bytes(), b.Cid.Bytes())
	})
	return pins
}

// reportOf tells the records, and then fails with end.
func reportOf(t *testing.T, end error, records ...reportRecord) *report {
	t.Helper()
	var raw []byte
	for _, r := range records {
		raw = r.append(raw)
	}
	id := testkit.PeerID(t)
	return &report{id: id, name: id.String(), self: clusterapi.PinInfoShort{PeerName: "name"},
		in: bufio.NewReader(io.MultiReader(bytes.NewReader(raw), iotest.ErrReader(end)))}
}

func differing(pin clusterapi.Pin, status clusterapi.TrackerStatus) reportRecord {
	return reportRecord{recordDiffers, pin.Cid.KeyString(), clusterapi.PinInfoShort{Status: status,
		TS: time.Unix(5, 6), Error: "why", AttemptCount: 2}, pinstatus.Progress{Nodes: 3, Bytes: 4}}
}

// What members tell, and what they leave out, becomes the status of each pin.
func TestQueryMergesReports(t *testing.T) {
	pins := queriedPins(t, 6)
	gone := clusterapi.PinCid(pins[3].Cid) // told of, but not in the pinset any more
	sent := slices.Delete(slices.Clone(pins), 3, 4)
	whole := reportOf(t, errors.New("read too far"),
		differing(pins[1], clusterapi.TrackerStatusPinError), reportRecord{kind: recordPassed,
			key: pins[2].Cid.KeyString()},
		differing(gone, clusterapi.TrackerStatusPinning),
		differing(pins[4], clusterapi.TrackerStatusPinQueued),
		reportRecord{kind: recordEnd})
	cut := reportOf(t, errors.New("cut off"), reportRecord{kind: recordPassed,
		key: pins[1].Cid.KeyString()})
	want := map[*report][]clusterapi.TrackerStatus{
		whole: {clusterapi.TrackerStatusPinned, clusterapi.TrackerStatusPinError,
			clusterapi.TrackerStatusPinned,
			clusterapi.TrackerStatusPinQueued, clusterapi.TrackerStatusPinned},
		cut: {clusterapi.TrackerStatusPinned, clusterapi.TrackerStatusPinned,
			clusterapi.TrackerStatusClusterError, clusterapi.TrackerStatusClusterError,
			clusterapi.TrackerStatusClusterError},
	}
	for i, pin := range sent {
		info, matches := merge(pin, []*report{whole, cut}, clusterapi.TrackerStatusUndefined)
		if !matches || info.Cid != pin.Cid || len(info.PeerMap) != 2 {
			t.Fatalf("pin %d: got %+v, %v", i, info, matches)
		}
		for a, statuses := range want {
			got, fetched := info.PeerMap[a.name], info.Progress[a.name]
			known := fetched == pinstatus.Progress{Nodes: 3, Bytes: 4}
			if want := a == whole && statuses[i] != clusterapi.TrackerStatusPinned; known != want {
				t.Errorf("pin %d: progress is %+v", i, fetched)
			}
			if got.Status != statuses[i] || got.PeerName != "name" {
				t.Errorf("pin %d: got %+v, want status %v", i, got, statuses[i])
			}
			if calm := got.Status == clusterapi.TrackerStatusPinned; calm && (!got.TS.Equal(pin.Timestamp) ||
				got.Error != "") || !calm && got.Error == "" {
				t.Errorf("pin %d: got %+v", i, got)
			}
		}
	}
}

// A filter keeps the members whose status matches; one that cannot tell is named wherever another
// one matches.
func TestQueryFilters(t *testing.T) {
	pins := queriedPins(t, 2)
	told := reportOf(t, io.EOF, differing(pins[0], clusterapi.TrackerStatusPinError),
		reportRecord{kind: recordEnd})
	calm := reportOf(t, io.EOF, reportRecord{kind: recordEnd})
	away := reportOf(t, errors.New("away"))
	info, matches := merge(pins[0], []*report{told, calm, away}, clusterapi.TrackerStatusError)
	if !matches || len(info.PeerMap) != 2 ||
		info.PeerMap[told.name].Status != clusterapi.TrackerStatusPinError ||
		info.PeerMap[away.name].Error != "away" {
		t.Errorf("got %+v, %v", info.PeerMap, matches)
	}
	if info, matches := merge(pins[1], []*report{told, calm}, clusterapi.TrackerStatusError); matches {
		t.Errorf("nobody is in error, got %+v", info.PeerMap)
	}
}

func TestIdleStatusFollowsAllocations(t *testing.T) {
	pin := queriedPins(t, 1)[0]
	elsewhere := pin
	elsewhere.ReplicationFactorMin, elsewhere.ReplicationFactorMax, elsewhere.Allocations = 1, 1,
		[]peer.ID{testkit.PeerID(t)}
	meta := pin
	meta.Type = clusterapi.MetaType
	for _, c := range []struct {
		pin  clusterapi.Pin
		want clusterapi.TrackerStatus
	}{{pin, clusterapi.TrackerStatusPinned}, {elsewhere, clusterapi.TrackerStatusRemote},
		{meta, clusterapi.TrackerStatusSharded}} {
		a := reportOf(t, io.EOF, reportRecord{kind: recordEnd})
		if got, _ := a.statusOf(c.pin); got.Status != c.want {
			t.Errorf("got %v, want %v", got.Status, c.want)
		}
	}
	away := reportOf(t, errors.New("away"))
	if got, _ := away.statusOf(elsewhere); got.Status != clusterapi.TrackerStatusRemote || got.Error != "" {
		t.Errorf("a pin of others is %+v on an absent member", got)
	}
}

func TestQueryCodec(t *testing.T) {
	for _, want := range []reconcile.StatusQuery{{}, {Index: 7},
		{Index: 1 << 40, Cids: []clusterapi.Cid{queriedPins(t, 1)[0].Cid,
			clusterapi.NewCid(cid.MustParse("bafkqablqnfxcama"))}}} {
		got, err := queryCodec().Decode(queryCodec().Append(nil, queryRequest{StatusQuery: want}))
		if err != nil || !reflect.DeepEqual(got.StatusQuery, want) {
			t.Errorf("got %+v, %v, want %+v", got, err, want)
		}
	}
	many := reconcile.StatusQuery{Cids: slices.Repeat([]clusterapi.Cid{someCID(t)}, maxQueryCids+1)}
	raw := queryCodec().Append(nil, queryRequest{StatusQuery: many})
	if _, err := queryCodec().Decode(raw); err == nil {
		t.Error("a question with too many CIDs is taken")
	}
}
