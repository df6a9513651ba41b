package rest

import (
	"encoding/json"
	"errors"
	"testing"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/peer/pins/pinstatus"
)

// Each line has the same JSON as encoding/json produces.
func TestStatusLinesAreJSON(t *testing.T) {
	address, err := clusterapi.NewMultiaddr("/ip4/127.0.0.1/tcp/4001")
	if err != nil {
		t.Fatal(err)
	}
	addresses := []clusterapi.Multiaddr{address}
	node, err := peer.Decode("12D3KooWDnV7ea57jTZNwqZbURL9cD1oPJLjU6E9fGP3knstknEK")
	if err != nil {
		t.Fatal(err)
	}
	at := time.Date(2026, 11, 26, 1, 2, 3, 4, time.UTC)
	c := clusterapi.NewCid(cid.MustParse("bafkqablqnfxcama"))
	var lines statusEncoder
	for name, info := range map[string]clusterapi.GlobalPinInfo{
		"empty":                  {},
		"a year that JSON lacks": {Cid: c, Created: at.AddDate(9000, 0, 0)},
		"full": {
			Cid: c, Name: "name", Allocations: []peer.ID{node}, Origins: addresses, Created: at,
			Metadata: map[string]string{"k": "v"},
			PeerMap: map[string]clusterapi.PinInfoShort{
				"b": {PeerName: "two", IPFS: node, IPFSAddresses: addresses,
					Status: clusterapi.TrackerStatusPinned, TS: at},
				"a": {PeerName: "one", Status: clusterapi.TrackerStatusPinError, Error: "a \"bad\" <error>\n",
					AttemptCount: 3, PriorityPin: true},
			},
		},
		"odd texts": {Cid: c, Name: "\u2028 \xff <&> \\ ä \x00", PeerMap: map[string]clusterapi.PinInfoShort{}},
		"other addresses": {Cid: c, PeerMap: map[string]clusterapi.PinInfoShort{
			"b": {PeerName: "two", IPFS: node, IPFSAddresses: []clusterapi.Multiaddr{address, address},
				Status: clusterapi.TrackerStatusError},
		}},
	} {
		want, err := json.Marshal(info)
		got, gotErr := lines.line(pinstatus.Status{GlobalPinInfo: info})
		if err != nil {
			if gotErr == nil {
				t.Errorf("%s: no error, want %v", name, err)
			}
			continue
		}
		if gotErr != nil || string(got) != string(want)+"\n" {
			t.Errorf("%s: %v\ngot  %swant %s", name, errors.Join(gotErr), got, want)
		}
	}
}

// The status of a fetching peer has its progress.
func TestStatusLinesShowProgress(t *testing.T) {
	info := pinstatus.Status{
		GlobalPinInfo: clusterapi.GlobalPinInfo{PeerMap: map[string]clusterapi.PinInfoShort{
			"a": {Status: clusterapi.TrackerStatusPinning}, "b": {Status: clusterapi.TrackerStatusPinned}}},
		Progress: map[string]pinstatus.Progress{"a": {Nodes: 2, Bytes: 512}},
	}
	line, err := new(statusEncoder).line(info)
	if err != nil {
		t.Fatal(err)
	}
	var got struct {
		PeerMap map[string]struct{ Progress *pinstatus.Progress } `json:"peer_map"`
	}
	if err := json.Unmarshal(line, &got); err != nil {
		t.Fatal(err)
	}
	if p := got.PeerMap["a"].Progress; p == nil || *p != info.Progress["a"] ||
		got.PeerMap["b"].Progress != nil {
		t.Errorf("got %s", line)
	}
}
