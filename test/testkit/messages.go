package testkit

import (
	"bufio"
	"bytes"
	"reflect"
	"testing"

	"github.com/underlay/underlay/internal/streamrpc"
)

// CheckRoundTrip fails the test if a message changes when it is read, written and read again.
func CheckRoundTrip[T any](t testing.TB, what string, raw []byte,
	read func(*bufio.Reader) (T, error), write func(T) []byte) {
	t.Helper()
	m, err := read(bufio.NewReader(bytes.NewReader(raw)))
	if err != nil {
		return
	}
	again, err := read(bufio.NewReader(bytes.NewReader(write(m))))
	if err != nil {
		t.Errorf("%s %+v cannot be read again: %v", what, m, err)
	} else if !reflect.DeepEqual(m, again) {
		t.Errorf("%s %+v became %+v", what, m, again)
	}
}

// CheckCodecRoundTrip is CheckRoundTrip for a message on a persistent stream.
func CheckCodecRoundTrip[T any](t testing.TB, what string, raw []byte, codec streamrpc.Codec[T]) {
	t.Helper()
	CheckRoundTrip(t, what, raw, func(in *bufio.Reader) (T, error) {
		fields := streamrpc.NewFields(in)
		message := codec.Read(fields)
		return message, fields.Err()
	}, func(message T) []byte { return codec.Append(nil, message) })
}
