package pinset

import (
	"encoding/binary"
	"errors"
	"reflect"
	"testing"

	"github.com/underlay/underlay/test/fuzztest"
	"github.com/underlay/underlay/test/testkit/pintest"
)

// FuzzDecode checks the decoders of log and state: accepted bytes have one meaning and encode to
// themselves, refused ones match ErrCorrupt.
func FuzzDecode(f *testing.F) {
	good := goldenEntry(f)
	fuzztest.Add(f, good)
	fuzztest.Add(f, goldenValues(f))
	fuzztest.Add(f, goldenCharges(f))
	fuzztest.Add(f, goldenRecount(f))
	fuzztest.Add(f, goldenRequire(f))
	fuzztest.Add(f, good[:len(good)-1])
	fuzztest.Add(f, EncodeEntry(ClientID{}, 0))
	fuzztest.Add(f, []byte{entryVersion})
	pin, err := PinOp(pintest.Full(f)).payload()
	if err != nil {
		f.Fatal(err)
	}
	fuzztest.Add(f, appendStored(nil, 7, pin))
	fuzztest.Add(f, appendStored(nil, 1<<40, []byte("value")))
	fuzztest.Add(f, encodeOutcome(outcome{index: 300,
		packed: packResults([]byte{resultOK, resultNotFound})}))
	fuzztest.Add(f, outcomeKey(ClientID{1, 2}, 3))
	f.Fuzz(func(t *testing.T, raw []byte) {
		same := func(what string, err error, again func() []byte) {
			if err != nil && !errors.Is(err, ErrCorrupt) {
				t.Errorf("%s: got error %v, want ErrCorrupt", what, err)
			}
			if err != nil {
				return
			}
			if again := again(); string(again) != string(raw) {
				t.Errorf("%s: encodes to %x, was %x", what, again, raw)
			}
		}
		e, err := decodeEntry(raw)
		same("entry", err, func() []byte { return rawEntry(e) })
		v, err := decodeValue("key", raw)
		same("value", err, func() []byte { return appendStored(nil, v.Revision, v.Data) })
		o, err := decodeOutcome(raw)
		same("outcome", err, func() []byte { return encodeOutcome(o) })
		id, seq, err := decodeOutcomeKey(raw)
		same("key of an outcome", err, func() []byte {
			return append(raw[:1:1], outcomeKey(id, seq)[1:]...)
		})
		pin, err := decodeStoredEntry(raw)
		same("pin", err, func() []byte { return appendStored(nil, pin.Revision, v.Data) })
		if errs, err := UnpackResults(raw, 4); err == nil && len(errs) != 4 {
			t.Errorf("%d results of 4", len(errs))
		}
	})
}

// rawEntry encodes a decoded entry again from its parts.
func rawEntry(e entry) []byte {
	var calls [][]byte
	for _, call := range e.calls {
		calls = append(calls, rawCall(call))
	}
	return EncodeEntry(e.client, e.seq, calls...)
}

// rawCall encodes a decoded call again from its parts.
func rawCall(call entryCall) []byte {
	b := []byte{0}
	if call.atomic {
		b[0] = flagAtomic
	}
	b = binary.AppendUvarint(b, uint64(len(call.ops)))
	for _, op := range call.ops {
		payload := op.encoded
		switch op.Kind {
		case OpUnpin:
			payload = op.Pin.Cid.Bytes()
		case OpSettle:
			payload = appendBytes(binary.AppendUvarint(nil, op.Bytes), op.Pin.Cid.Bytes())
		case OpSetMember, OpDelMember:
			payload = append(appendBytes(nil, []byte(op.Member.ID)), op.Member.Record...)
		case OpSetValue, OpDelValue:
			payload = append(appendBytes(nil, []byte(op.Value.Key)), op.Value.Data...)
		case OpRequire:
			payload, _ = op.payload() // after an error, the bytes differ
		}
		b = appendBytes(op.appendHead(b), payload)
	}
	return b
}

func TestLogKeepsEveryFieldOfAPin(t *testing.T) {
	pin := pintest.Filled(t, 1)
	data, err := encodePin(PinOp(pin))
	if err != nil {
		t.Fatal(err)
	}
	if got, err := decodePin(data); err != nil || !reflect.DeepEqual(got, pin) {
		t.Errorf("decoded %#v, %v, want %#v", got, err, pin)
	}
}
