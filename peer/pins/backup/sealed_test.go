package backup

import (
	"bytes"
	"fmt"
	"reflect"
	"strings"
	"testing"

	"github.com/underlay/underlay/internal/seal"
	"github.com/underlay/underlay/test/testkit"
)

// Sealed values come back in their order. A batch has one bucket's.
func TestSealedValues(t *testing.T) {
	secret, err := seal.New(make([]byte, seal.KeyLen))
	testkit.Must(t, err)
	const objects = 3000
	values := []Value{{Key: "bucket/private", Data: []byte("private")},
		{Key: "key/k", Data: []byte("k")}}
	for n := range objects {
		values = append(values, Value{Key: fmt.Sprintf("object/private/%05d", n),
			Data: []byte(strings.Repeat("private record ", 10))})
	}
	values = append(values, Value{Key: "object/private2/empty", Data: []byte{}},
		Value{Key: "object/public/a", Data: []byte("a")}, Value{Key: "private", Data: []byte("last")})
	var file bytes.Buffer
	testkit.Must(t, Write(&file, Source{Pins: func(func(Pin) error) error { return nil },
		Values: func(write func(Value) error) error {
			w := &SealingWriter{Write: write, SealKey: secret.Seal}
			for _, v := range values {
				testkit.Must(t, w.Add(v, strings.Contains(v.Key, "private")))
			}
			return w.Flush()
		}}))
	if text := file.String(); strings.Contains(text, "private") || len(text) > 20*objects {
		t.Errorf("the file has %d bytes: %.300s", len(text), text)
	}
	var got []Value
	summary, err := Read(&file, Visitor{Value: Opening(secret.Open, func(v Value) error {
		got = append(got, v)
		return nil
	})})
	if err != nil || !reflect.DeepEqual(got, values) || summary.Values != 7 {
		t.Errorf("read %d values from %d lines: %v", len(got), summary.Values, err)
	}
}
