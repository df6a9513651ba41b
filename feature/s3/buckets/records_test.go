package buckets

import (
	"reflect"
	"testing"
	"time"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus/records"
)

// checkStored checks the stored form of a record in both directions.
func checkStored[T any](t *testing.T, table records.Table[T], value T, want string) {
	t.Helper()
	got, err := table.Codec.Encode(value)
	if err != nil || string(got) != want {
		t.Errorf("%T is stored as\n%s, %v, want\n%s", value, got, err, want)
	}
	read, err := table.Codec.Decode([]byte(want))
	if err != nil || !reflect.DeepEqual(read, value) {
		t.Errorf("read %+v, %v, want %+v", read, err, value)
	}
	checkNotPublic(t, reflect.TypeFor[T]())
}

// checkNotPublic reports the types of package api within a record. They change with the API.
func checkNotPublic(t *testing.T, typ reflect.Type) {
	t.Helper()
	if typ.PkgPath() == reflect.TypeFor[api.Bucket]().PkgPath() {
		t.Errorf("a record contains the public type %s", typ)
	}
	switch typ.Kind() {
	case reflect.Pointer, reflect.Slice, reflect.Map:
		checkNotPublic(t, typ.Elem())
	case reflect.Struct:
		for field := range typ.Fields() {
			checkNotPublic(t, field.Type)
		}
	}
}

// Earlier releases have written these bytes, and read them during an upgrade.
func TestStoredRecords(t *testing.T) {
	const atText = `"2026-01-02T03:04:05Z"`
	at, tags := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC), map[string]string{"k": "v"}
	b := &Bucket{s: New(Options{})}
	checkStored(t, b.s.buckets, Settings{ID: "b~1", Account: "ann", Created: at, Versioning: Enabled,
		Retain: DefaultRetention{Mode: "GOVERNANCE", Years: 1, Days: 2},
		Rules: []Rule{{ID: "r", Prefix: "p", Tags: tags,
			LargerThan: new(int64(0)), SmallerThan: new(int64(9)),
			Days: 1, Date: at, EarlierDays: 2, EarlierKept: 3, Markers: true, UploadDays: 4}},
		Site:      Site{On: true, IPNS: "k51", Problem: "full"},
		Documents: map[string]string{Lifecycle: "rules"}, Closing: true},
		`{"version":1,"id":"b~1","account":"ann","created":`+atText+`,"versioning":"Enabled",`+
			`"retain":{"mode":"GOVERNANCE","years":1,"days":2},"rules":[{"id":"r","prefix":"p",`+
			`"tags":{"k":"v"},"above":0,"below":9,"days":1,"date":`+atText+`,"earlier_days":2,`+
			`"earlier_kept":3,"markers":true,"upload_days":4}],`+
			`"site":{"on":true,"ipns":"k51","problem":"full"},"documents":{"lifecycle":"rules"},`+
			`"closing":true}`)
	checkStored(t, b.s.buckets, Settings{ID: "b~1", Created: at, Documents: map[string]string{}},
		`{"version":1,"id":"b~1","created":`+atText+`,"documents":{}}`)

	content := Content{Cid: "file", Size: 5, DAGSize: 6, ETag: "md5", Imported: "root",
		Checksum: Checksum{Algorithm: "CRC32", Value: "crc", Composite: true}}
	const contentText = `"cid":"file","size":5,"dag":6,"etag":"md5",` +
		`"sum":{"by":"CRC32","is":"crc","composite":true},"imported":"root"`
	checkStored(t, b.objects(), Object{Content: content, Stamp: 8, ID: "v", Type: "text/plain",
		Headers: tags, Meta: tags, Tags: tags, Lock: Lock{Mode: "COMPLIANCE", Until: at, Legal: "ON"},
		Upload: "u", NullStamp: 7},
		`{"version":1,`+contentText+`,"stamp":8,"id":"v","type":"text/plain","headers":{"k":"v"},`+
			`"meta":{"k":"v"},"tags":{"k":"v"},"lock":{"mode":"COMPLIANCE","until":`+atText+
			`,"legal":"ON"},"upload":"u","null":7}`)
	checkStored(t, b.objects(), Object{Stamp: 8}, `{"version":1,"stamp":8}`)
	checkStored(t, b.links(), struct{}{}, `{"version":1}`)
	checkStored(t, b.uploads(), Upload{ID: "u", Key: "a", By: "ann", Began: at,
		Object: Object{Tags: tags}},
		`{"version":1,"id":"u","key":"a","by":"ann","began":`+atText+
			`,"object":{"stamp":0,"tags":{"k":"v"}}}`)
	checkStored(t, b.parts("u"), Part{Content: content, Number: 2, Modified: at},
		`{"version":1,`+contentText+`,"number":2,"modified":`+atText+`}`)
	checkStored(t, b.layouts("u"), layout{[]Extent{{Size: 5, Checksum: "crc"}, {}}},
		`{"version":1,"extents":[{"size":5,"sum":"crc"},{"size":0}]}`)
}

func TestStoredKeys(t *testing.T) {
	const digestOfA = "ypeBEsobvcr6wjGzmiPcTaeG7_gUfE5yuYB3ha_uSLs"
	b := &Bucket{Settings: Settings{ID: "b~1"}, Name: "b", s: New(Options{})}
	head, _ := b.recordKey("a")
	for _, key := range []struct{ got, want string }{
		{b.s.buckets.Prefix, "bucket/named/"},
		{siteNotes, "bucket/publish/"},
		{ruleNotes, "bucket/expire/"},
		{head, "object/b~1/o/a"},
		{b.rangeOfLink("a"), "object/b~1/l/" + digestOfA + "/"},
		{b.earlierAt("a", 1), "object/b~1/v/" + digestOfA + "/7ffffffffffffffe"},
		{b.uploads().Prefix, "object/b~1/u/"},
		{b.parts("u").Prefix + partID(2), "object/b~1/p/u/00002"},
		{b.layouts("u").Prefix, "object/b~1/e/u/"},
	} {
		if key.got != key.want {
			t.Errorf("got the key %s, want %s", key.got, key.want)
		}
	}
}
