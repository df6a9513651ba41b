package pinservice

import (
	"encoding/hex"
	"testing"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/consensus/pinset"
)

func TestCountsOfEarlierBuilds(t *testing.T) {
	for form, made := range map[string]uint64{"010203": 3, "010100": 0,
		"0101ffffffffffffffffff01": 9} {
		raw, err := hex.DecodeString(form)
		if err != nil {
			t.Fatal(err)
		}
		if got, err := decodeLegacy(pinset.Value{Data: raw, Revision: 9}); err != nil ||
			got != (legacyCounts{made, 9}) {
			t.Errorf("%s: decoded as %+v, %v", form, got, err)
		}
	}
	for _, form := range []string{"", "02", "01", "0102", "0102ff"} {
		raw, _ := hex.DecodeString(form)
		if c, err := decodeLegacy(pinset.Value{Data: raw}); err == nil {
			t.Errorf("%q: decoded as %+v", form, c)
		}
	}
}

// A pin that an earlier build made for requests ends with the last of them. Others stay.
func TestRequestsOfEarlierBuilds(t *testing.T) {
	for what, stays := range map[string]bool{"made for the requests": false, "made by others": true} {
		r, c := newRig(t), cidOf(t, 1)
		pin := clusterapi.PinWithOpts(c, clusterapi.PinOptions{Name: "one", ReplicationFactorMin: -1,
			ReplicationFactorMax: -1})
		// Two requests, and the pin was committed in the same entry.
		counts := "\x01\x02\xff\xff\xff\xff\xff\xff\xff\xff\xff\x01"
		if stays {
			counts = "\x01\x02\x00"
		}
		ops := []pinset.Op{pinset.PinOp(pin), pinset.SetValueOp("psa/c/"+c.String(),
			[]byte(counts))}
		var stored []request
		for _, name := range []string{"one", "two"} {
			made := request{id: newRequestID(time.Now()), pin: Pin{Cid: c, Name: name}}
			data, err := made.encode()
			if err != nil {
				t.Fatal(err)
			}
			stored = append(stored, made)
			ops = append(ops, pinset.SetValueOp(made.key(), data),
				pinset.SetValueOp(made.indexKey(), nil))
		}
		r.commit(ops...)
		if listed := r.list(every); listed.Count != 2 || listed.Results[0].Status != statusPinned {
			t.Errorf("%s: listed are %+v", what, listed)
		}
		third := r.post(c, "three")
		r.delete(third.RequestID)
		r.delete(stored[0].id.String())
		if got := r.pinned(c); got.Name != "one" && got.Name != "two" {
			t.Errorf("%s: with one request the pin is %v", what, got)
		}
		r.delete(stored[1].id.String())
		if got := r.pinned(c); got.Defined() != stays {
			t.Errorf("%s: at last the pin is %v", what, got)
		}
		r.checkEmpty()
	}
}
