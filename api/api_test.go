package api

import (
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"reflect"
	"strings"
	"testing"
	"time"
)

var update = flag.Bool("update", false, "write testdata/types.txt")

// Names, order and omission of the fields are as clients of earlier releases know them. Each type
// has two lines in the file: without values, and with all of them.
func TestJSON(t *testing.T) {
	var got strings.Builder
	for _, v := range []any{&BlockCheck{}, &BulkResult{}, &Consensus{}, &DenyRequest{}, &DenyRule{},
		&Event{}, &Grant{}, &GrantRequest{}, &Links{}, &Move{}, &Outage{}, &Overview{}, &PeerRequest{},
		&Progress{}, &Replication{}, &ReplicationChange{}, &Restored{}, &Self{}, &ColdStores{},
		&Erasure{}} {
		for range 2 {
			text, err := json.Marshal(v)
			if err != nil {
				t.Fatalf("%T: %v", v, err)
			}
			fmt.Fprintf(&got, "%T %s\n", v, text)
			fill(reflect.ValueOf(v).Elem())
		}
	}
	if *update {
		if err := os.WriteFile("testdata/types.txt", []byte(got.String()), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile("testdata/types.txt")
	if err != nil {
		t.Fatal(err)
	}
	if got.String() != string(want) {
		t.Errorf("the JSON has changed:\n%s", &got)
	}
}

// fill sets all fields below v.
func fill(v reflect.Value) {
	switch v.Kind() {
	case reflect.String:
		v.SetString("text")
	case reflect.Bool:
		v.SetBool(true)
	case reflect.Int, reflect.Int64:
		v.SetInt(1)
	case reflect.Uint64:
		v.SetUint(1)
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		fill(v.Elem())
	case reflect.Map:
		item := reflect.New(v.Type().Elem()).Elem()
		fill(item)
		v.Set(reflect.MakeMap(v.Type()))
		v.SetMapIndex(reflect.ValueOf("key"), item)
	case reflect.Slice:
		if v.Type() == reflect.TypeFor[json.RawMessage]() {
			v.SetBytes([]byte("1"))
			return
		}
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		fill(v.Index(0))
	case reflect.Struct:
		if v.Type() == reflect.TypeFor[time.Time]() {
			v.Set(reflect.ValueOf(time.Date(2030, 1, 2, 3, 4, 5, 0, time.UTC)))
			return
		}
		for _, field := range v.Fields() {
			fill(field)
		}
	}
}
