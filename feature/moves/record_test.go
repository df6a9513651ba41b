package moves

import (
	"encoding/json"
	"reflect"
	"testing"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/test/testkit"
)

// The parts of a record with every field, as earlier releases store it.
const (
	storedStatus = `"id":"0a1b2c3d4e5f","kind":"kubo","place":"/old","peer":"12D3Koo",` +
		`"peer_name":"a","dry_run":true,"release":true,"state":"reading","error":"why",` +
		`"started":"2026-01-02T03:04:05.000000006Z","updated":"2026-01-02T03:04:06Z",` +
		`"pins":1,"files":2,"keys":3,"names":4,"settings":5,"known":6,"pending":7,"bytes":8,` +
		`"incomplete":9,"refused":10,` +
		`"problems":[{"what":"bafy","name":"n","incomplete":true,"reason":"r"}],"notes":["note"]`
	storedRequest = `{"from":"/old","to":"/new","kind":"kubo","dry_run":true,"patience":"1m",` +
		`"gateways":["https://g.example"],"nodes":["/dns/n.example"],"token":"t",` +
		`"s3":{"endpoint":"e","region":"r","key":"k","secret":"s","session":"x"},` +
		`"blocks_only":true,"release":true,"lost":true,"name":"n","label":"l","account":"a"}`
	storedOwner = `{"Name":"user ann","Confined":true,"Apart":true,"Publishes":"shop",` +
		`"MaxPins":1,"MaxBytes":2}`

	storedFull = `{"version":1,` + storedStatus + `,"request":` + storedRequest + `,"owner":` +
		storedOwner + `,"anywhere":true,"nodes":["/dns/m.example"],"identity":"QmOld"}`
	storedEnded = `{"version":1,"id":"0a1b2c3d4e5f","kind":"export","place":"/new",` +
		`"peer":"12D3Koo","peer_name":"a","state":"done","started":"2026-01-02T03:04:05Z",` +
		`"updated":"2026-01-02T03:04:06Z","pins":0,"files":0,"keys":0,"names":0,"settings":0,` +
		`"known":0,"pending":0,"bytes":0,"incomplete":0,"refused":0,"request":{},"owner":{"Name":"",` +
		`"Confined":false,"Apart":false,"Publishes":"","MaxPins":0,"MaxBytes":0}}`
)

func TestRecordKeepsItsBytes(t *testing.T) {
	codec := newMoves(dependencies{}).table.Codec
	for _, stored := range []string{storedFull, storedEnded} {
		record, err := codec.Decode([]byte(stored))
		testkit.Must(t, err)
		again, err := codec.Encode(record)
		if err != nil || string(again) != stored {
			t.Errorf("stored\n%s, %v, want\n%s", again, err, stored)
		}
	}
}

// A new field of the API fails here until the record has it too.
func TestRecordHasAllPublicFields(t *testing.T) {
	record, err := newMoves(dependencies{}).table.Codec.Decode([]byte(storedFull))
	testkit.Must(t, err)
	var status api.MoveStatus
	decodeAllFields(t, "{"+storedStatus+`,"warnings":["w"]}`, &status, "PeerDown")
	record.Notes = append(record.Notes, "WARNING: w")
	if got := record.status(); !reflect.DeepEqual(got, status) {
		t.Errorf("the status is %+v, want %+v", got, status)
	}
	var asked api.MoveRequest
	decodeAllFields(t, storedRequest, &asked, "List")
	if got := requestOf(asked); !reflect.DeepEqual(got, record.Request) {
		t.Errorf("the request is stored as %+v, want %+v", got, record.Request)
	}
}

// decodeAllFields decodes JSON that must set all fields of a struct except one.
func decodeAllFields(t *testing.T, text string, into any, except string) {
	t.Helper()
	testkit.Must(t, json.Unmarshal([]byte(text), into))
	for field, value := range reflect.ValueOf(into).Elem().Fields() {
		if value.IsZero() && field.Name != except {
			t.Errorf("the record lacks the field %s of %T", field.Name, into)
		}
	}
}
