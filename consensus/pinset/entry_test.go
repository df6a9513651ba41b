package pinset

import (
	"encoding/binary"
	"errors"
	"math"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs-cluster/ipfs-cluster/state"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/test/testkit/pintest"
)

func TestPinKeepsEveryField(t *testing.T) {
	full := pintest.Full(t)
	with := func(f func(*clusterapi.Pin)) clusterapi.Pin {
		p := full
		f(&p)
		return p
	}
	for name, p := range map[string]clusterapi.Pin{
		"full": full,
		"recursive": with(func(p *clusterapi.Pin) {
			p.Mode, p.MaxDepth = clusterapi.PinModeRecursive, -1
		}),
		"direct with contrary depth": with(func(p *clusterapi.Pin) { p.MaxDepth = -1 }),
		"odd depth":                  with(func(p *clusterapi.Pin) { p.MaxDepth = 5 }),
		"no type":                    with(func(p *clusterapi.Pin) { p.Type = 0 }),
		"bad type":                   with(func(p *clusterapi.Pin) { p.Type = clusterapi.BadType }),
		"all types":                  with(func(p *clusterapi.Pin) { p.Type = clusterapi.AllType }),
		"no expiry":                  with(func(p *clusterapi.Pin) { p.ExpireAt = time.Time{} }),
		"expired long ago":           with(func(p *clusterapi.Pin) { p.ExpireAt = time.Unix(-5, 0).UTC() }),
		"no timestamp":               with(func(p *clusterapi.Pin) { p.Timestamp = time.Time{} }),
		"everywhere": with(func(p *clusterapi.Pin) {
			p.ReplicationFactorMin, p.ReplicationFactorMax = -1, -1
		}),
		"no reference":        with(func(p *clusterapi.Pin) { p.Reference = nil }),
		"no update":           with(func(p *clusterapi.Pin) { p.PinUpdate = clusterapi.CidUndef }),
		"no user allocations": with(func(p *clusterapi.Pin) { p.UserAllocations = nil }),
		"no metadata":         with(func(p *clusterapi.Pin) { p.Metadata = nil }),
		"no origins":          with(func(p *clusterapi.Pin) { p.Origins = []clusterapi.Multiaddr{} }),
		"no name":             with(func(p *clusterapi.Pin) { p.Name = "" }),
		"plain":               pintest.Plain(1),
	} {
		t.Run(name, func(t *testing.T) {
			b, err := encodePin(PinOp(p))
			if err != nil {
				t.Fatal(err)
			}
			got, err := decodePin(b)
			if err != nil {
				t.Fatal(err)
			}
			if p.Origins == nil {
				p.Origins = []clusterapi.Multiaddr{} // the library's form of none
			}
			if !reflect.DeepEqual(got, p) {
				t.Errorf("got  %+v\nwant %+v", got, p)
			}
		})
	}
}

func TestUnstorableOpsAreRefused(t *testing.T) {
	with := func(f func(*clusterapi.Pin)) Op {
		p := pintest.Plain(1)
		f(&p)
		return PinOp(p)
	}
	for name, op := range map[string]Op{
		"no CID":                   with(func(p *clusterapi.Pin) { p.Cid = clusterapi.CidUndef }),
		"unpin without CID":        UnpinOp(clusterapi.CidUndef),
		"no kind":                  {Pin: pintest.Plain(1)},
		"member without ID":        SetMemberOp("", nil),
		"garbage member ID":        DelMemberOp("garbage"),
		"large member record":      SetMemberOp(pintest.Peer(1), make([]byte, MaxRecordBytes+1)),
		"condition on a member":    DelMemberOp(pintest.Peer(1)).IfRevision(1),
		"value without a key":      SetValueOp("", nil),
		"key that is not UTF-8":    DelValueOp("\xff"),
		"long key":                 DelValueOp(strings.Repeat("k", MaxKeyBytes+1)),
		"large value":              SetValueOp("key", make([]byte, MaxValueBytes+1)),
		"unknown kind":             {Kind: 9, Pin: pintest.Plain(1)},
		"empty allocation":         with(func(p *clusterapi.Pin) { p.Allocations = []peer.ID{""} }),
		"empty user allocation":    with(func(p *clusterapi.Pin) { p.UserAllocations = []peer.ID{""} }),
		"garbage user allocation":  with(func(p *clusterapi.Pin) { p.UserAllocations = []peer.ID{"garbage"} }),
		"empty origin":             with(func(p *clusterapi.Pin) { p.Origins = []clusterapi.Multiaddr{{}} }),
		"name that is not UTF-8":   with(func(p *clusterapi.Pin) { p.Name = "\xff" }),
		"replication out of range": with(func(p *clusterapi.Pin) { p.ReplicationFactorMin = math.MaxInt32 + 1 }),
		"negative mode":            with(func(p *clusterapi.Pin) { p.Mode = -1 }),
		"too large":                with(func(p *clusterapi.Pin) { p.Name = strings.Repeat("x", MaxCallBytes) }),
	} {
		t.Run(name, func(t *testing.T) {
			if _, err := EncodeCall(false, PinOp(pintest.Plain(2)), op); !errors.Is(err, ErrInvalid) {
				t.Errorf("got error %v, want ErrInvalid", err)
			}
		})
	}
}

// goldenValues is an entry with operations on values.
func goldenValues(t testing.TB) []byte {
	t.Helper()
	call, err := EncodeCall(true, SetValueOp("space/key", []byte("data")).IfRevision(7),
		DelValueOp("other"), SetValueOp("empty", nil))
	if err != nil {
		t.Fatal(err)
	}
	return EncodeEntry(ClientID{1, 2, 3}, 301, call)
}

func TestValueEntryGolden(t *testing.T) {
	golden(t, "entry-values-v1", goldenValues(t))
	data, err := os.ReadFile(filepath.Join("testdata", "entry-values-v1"))
	if err != nil {
		t.Fatal(err)
	}
	e, err := decodeEntry(data)
	if err != nil {
		t.Fatal(err)
	}
	ops := e.calls[0].ops
	if ops[0].Value.Key != "space/key" || string(ops[0].Value.Data) != "data" || !ops[0].hasCondition ||
		ops[0].revision != 7 {
		t.Errorf("got %+v", ops[0])
	}
	if ops[1].Kind != OpDelValue || ops[1].Value.Key != "other" || ops[2].Value.Key != "empty" ||
		len(ops[2].Value.Data) != 0 {
		t.Errorf("got %+v", ops[1:])
	}
}

// goldenEntry is an entry with operations of each kind on pins and members, in two calls.
func goldenEntry(t testing.TB) []byte {
	t.Helper()
	one, err := EncodeCall(false, PinOp(pintest.Full(t)), UnpinOp(pintest.Cid(5)),
		PinOp(pintest.Plain(6)))
	if err != nil {
		t.Fatal(err)
	}
	two, err := EncodeCall(true, PinOp(pintest.Plain(7)).IfRevision(0),
		UnpinOp(pintest.Cid(8)).IfRevision(300),
		SetMemberOp(pintest.Peer(1), []byte("record")), DelMemberOp(pintest.Peer(2)))
	if err != nil {
		t.Fatal(err)
	}
	return EncodeEntry(ClientID{1, 2, 3}, 300, one, two)
}

func TestEntryGolden(t *testing.T) {
	golden(t, "entry-v1", goldenEntry(t))
	data, err := os.ReadFile(filepath.Join("testdata", "entry-v1"))
	if err != nil {
		t.Fatal(err)
	}
	e, err := decodeEntry(data)
	if err != nil {
		t.Fatal(err)
	}
	if e.client != (ClientID{1, 2, 3}) || e.seq != 300 || len(e.calls) != 2 || e.calls[0].atomic ||
		!e.calls[1].atomic {
		t.Fatalf("got %+v", e)
	}
	if p := e.calls[0].ops[0].Pin; !reflect.DeepEqual(p, pintest.Full(t)) {
		t.Errorf("got %+v", p)
	}
	if ops := e.calls[0].ops; ops[1].Kind != OpUnpin || ops[1].Pin.Cid != pintest.Cid(5) ||
		ops[2].Pin.Cid != pintest.Cid(6) {
		t.Errorf("got %+v", ops)
	}
	ops := e.calls[1].ops
	if !ops[0].hasCondition || ops[0].revision != 0 || !ops[1].hasCondition ||
		ops[1].revision != 300 || ops[1].Kind != OpUnpin {
		t.Errorf("got %+v", ops)
	}
	if m := ops[2].Member; m.ID != pintest.Peer(1) || string(m.Record) != "record" ||
		ops[3].Member.ID != pintest.Peer(2) || ops[3].Kind != OpDelMember {
		t.Errorf("got %+v", ops)
	}
}

func TestBadEntriesAreRefused(t *testing.T) {
	good := goldenEntry(t)
	head := good[:1+clientIDLen]
	join := func(parts ...[]byte) []byte {
		var b []byte
		for _, p := range parts {
			b = append(b, p...)
		}
		return b
	}
	cases := map[string][]byte{
		"empty":            {},
		"other version":    join([]byte{2}, good[1:]),
		"trailing byte":    join(good, []byte{0}),
		"no calls":         join(head, []byte{1, 0}),
		"no operations":    join(head, []byte{1, 1, 0, 0}),
		"unknown flags":    join(head, []byte{1, 1, 2, 1, byte(OpUnpin), 0}),
		"wrong call count": join(head, []byte{1}, binary.AppendUvarint(nil, math.MaxUint64)),
		"wrong op count":   join(head, []byte{1, 1, 0}, binary.AppendUvarint(nil, math.MaxUint64)),
		"lying length": join(head, []byte{1, 1, 0, 1, byte(OpUnpin)},
			binary.AppendUvarint(nil, 1<<62)),
		"long form number":   join(head, []byte{0x81, 0x00}, good[1+clientIDLen+2:]),
		"overflowing number": join(head, []byte{255, 255, 255, 255, 255, 255, 255, 255, 255, 255, 1}),
		"unknown kind":       join(head, []byte{1, 1, 0, 1, 9, 0}),
		"garbage CID":        join(head, []byte{1, 1, 0, 1, byte(OpUnpin), 3, 1, 2, 3}),
		"garbage pin":        join(head, []byte{1, 1, 0, 1, byte(OpPin), 3, 1, 2, 3}),
		"empty pin":          join(head, []byte{1, 1, 0, 1, byte(OpPin), 4, 0, 2, 0, 0}),
		"garbage peer":       join(head, []byte{1, 1, 0, 1, byte(OpSetMember), 3, 2, 1, 2}),
		"empty key":          join(head, []byte{1, 1, 0, 1, byte(OpSetValue), 1, 0}),
		"garbage key":        join(head, []byte{1, 1, 0, 1, byte(OpSetValue), 2, 1, 0xff}),
		"deleted with data":  join(head, []byte{1, 1, 0, 1, byte(OpDelValue), 3, 1, 'k', 'd'}),
		"member condition":   join(head, []byte{1, 1, 0, 1, byte(OpDelMember) | flagConditional, 1, 0}),
		"bare requirement":   join(head, []byte{1, 1, 1, 1, byte(OpRequire), 2, 1, 'k'}),
		"nothing required":   join(head, []byte{1, 1, 1, 1, byte(OpRequire) | flagConditional, 0, 1, 0}),
		"two counts": join(head,
			[]byte{1, 1, 1, 1, byte(OpRequire) | flagConditional, 0, 4, 1, 'k', 0, 0}),
	}
	for name, data := range cases {
		t.Run(name, func(t *testing.T) {
			if e, err := decodeEntry(data); !errors.Is(err, ErrCorrupt) {
				t.Errorf("got %+v, error %v, want ErrCorrupt", e, err)
			}
		})
	}
	for n := range good {
		if _, err := decodeEntry(good[:n]); !errors.Is(err, ErrCorrupt) {
			t.Errorf("cut after %d bytes: got error %v, want ErrCorrupt", n, err)
		}
	}
}

func TestResults(t *testing.T) {
	codes := make([]byte, 600)
	codes[0], codes[300], codes[599] = resultNotFound, resultNotFound, resultNotFound
	errs, err := UnpackResults(packResults(codes), 600)
	if err != nil {
		t.Fatal(err)
	}
	for i, err := range errs {
		if want := codes[i] != resultOK; want != errors.Is(err, state.ErrNotFound) {
			t.Errorf("operation %d: got %v", i, err)
		}
	}
	for name, b := range map[string][]byte{
		"empty": {}, "other count": packResults(codes[:5]),
		"position out of range": {3, 3, resultNotFound},
		"unknown code":          {3, 0, 9}, "cut off": {3, 0},
	} {
		if _, err := UnpackResults(b, 3); !errors.Is(err, ErrCorrupt) {
			t.Errorf("%s: got error %v, want ErrCorrupt", name, err)
		}
	}
}
