package pinset

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/cockroachdb/pebble/v2"
	"github.com/hashicorp/raft"
	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs-cluster/ipfs-cluster/state"

	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/pintest"
)

// quotaRig applies calls one by one, each in its own entry.
type quotaRig struct {
	*testing.T
	machine *Machine
	last    uint64
}

func newQuotaRig(t *testing.T) *quotaRig { return &quotaRig{t, testMachine(t, t.TempDir()), 0} }

func (r *quotaRig) do(atomic bool, ops ...Op) []error {
	r.Helper()
	body, err := EncodeCall(atomic, ops...)
	if err != nil {
		r.Fatal(err)
	}
	r.last++
	entry := EncodeEntry(ClientID{1}, r.last, body)
	reply, ok := r.machine.Apply(&raft.Log{Index: r.last, Type: raft.LogCommand, Data: entry}).(Reply)
	if !ok || reply.Err != nil {
		r.Fatalf("entry %d: %v", r.last, reply.Err)
	}
	errs, err := UnpackResults(reply.Packed, len(ops))
	if err != nil {
		r.Fatal(err)
	}
	return errs
}

// gives checks the result of one operation.
func (r *quotaRig) gives(want error, op Op) {
	r.Helper()
	if got := r.do(false, op)[0]; !errors.Is(got, want) {
		r.Errorf("operation on %s: %v, want %v", op.Pin.Cid, got, want)
	}
}

// has checks the usage of an account.
func (r *quotaRig) has(name string, pins, bytes uint64) {
	r.Helper()
	got, err := r.machine.Account(name)
	if err != nil || got.Pins != pins || got.Bytes != bytes {
		r.Errorf("account %s has %+v (%v), want %d pins and %d bytes", name, got, err, pins, bytes)
	}
}

func (r *quotaRig) unsettled(want ...clusterapi.Cid) {
	r.Helper()
	got, err := r.machine.Unsettled(r.Context(), clusterapi.CidUndef, 100)
	slices.SortFunc(want, func(x, y clusterapi.Cid) int { return bytes.Compare(x.Bytes(), y.Bytes()) })
	if err != nil || !slices.Equal(got, want) {
		r.Errorf("without a size are %v (%v), want %v", got, err, want)
	}
}

func ofSize(name string, n, size, maxPins, maxBytes uint64) Op {
	// small
	return PinOp(pintest.Plain(int(n))).WithCharge(Charge{name, maxPins, maxBytes, size, true})
}

func ofUnknownSize(name string, n int, maxPins, maxBytes uint64) Op {
	return PinOp(pintest.Plain(n)).WithCharge(Charge{Account: name, MaxPins: maxPins,
		MaxBytes: maxBytes})
}

// Pins within the quota are stored. Others change nothing. An unpin by any account frees quota.
func TestPinsCountForAnAccount(t *testing.T) {
	b := newQuotaRig(t)
	b.gives(nil, ofSize("a", 1, 60, 2, 100))
	b.gives(ErrOverBytes, ofSize("a", 2, 41, 2, 100))
	b.gives(nil, ofSize("a", 2, 40, 2, 100))
	b.has("a", 2, 100)
	b.gives(ErrOverPins, ofSize("a", 3, 0, 2, 100))
	b.gives(nil, ofSize("b", 3, 1000, 0, 0))
	b.has("b", 1, 1000)
	if _, err := b.machine.Get(t.Context(), pintest.Cid(2)); err != nil {
		t.Error(err)
	}
	b.gives(nil, UnpinOp(pintest.Cid(1)))
	b.has("a", 1, 40)
	b.gives(state.ErrNotFound, UnpinOp(pintest.Cid(1)))
	b.has("a", 1, 40)
	b.gives(nil, ofSize("a", 4, 60, 2, 100))
	b.has("a", 2, 100)
	b.gives(ErrOverPins, ofSize("a", 5, 0, 1, 0)) // a lower quota removes no pins
	b.has("a", 2, 100)
}

// A changed pin counts for the same accounts as before, unless it was direct and becomes recursive.
func TestChangedPinsCountAsBefore(t *testing.T) {
	b := newQuotaRig(t)
	b.gives(nil, PinOp(pintest.Plain(1)))
	b.gives(nil, ofSize("a", 1, 10, 1, 10)) // another account's already
	b.has("a", 0, 0)
	b.gives(nil, ofSize("a", 2, 10, 1, 10))
	b.gives(nil, ofSize("a", 2, 10, 1, 10)) // counted already
	b.gives(nil, ofSize("b", 2, 10, 1, 10))
	b.gives(nil, PinOp(pintest.Plain(2)))
	b.has("a", 1, 10)
	b.has("b", 0, 0)

	direct := pintest.Plain(3)
	direct.Mode, direct.MaxDepth = clusterapi.PinModeDirect, 0
	b.gives(nil, PinOp(direct).WithCharge(Charge{"c", 1, 100, 5, true}))
	b.gives(ErrOverBytes, ofSize("d", 3, 60, 1, 50))
	b.has("c", 1, 5)
	b.gives(nil, ofSize("d", 3, 60, 1, 100))
	b.has("c", 0, 0)
	b.has("d", 1, 60)
}

// Pins of unknown size count with 0 bytes until they are settled. Those that prove too large are
// removed.
func TestPinsOfUnknownSize(t *testing.T) {
	b := newQuotaRig(t)
	b.gives(nil, ofUnknownSize("a", 1, 9, 100))
	b.gives(nil, ofUnknownSize("a", 2, 9, 100))
	b.gives(nil, ofUnknownSize("a", 3, 9, 100))
	b.has("a", 3, 0)
	b.unsettled(pintest.Cid(1), pintest.Cid(2), pintest.Cid(3))
	b.gives(nil, SettleOp(pintest.Cid(1), 70))
	b.gives(state.ErrNotFound, SettleOp(pintest.Cid(1), 5)) // another peer has settled it
	b.has("a", 3, 70)
	b.gives(ErrOverBytes, SettleOp(pintest.Cid(2), 31))
	b.has("a", 2, 70)
	if _, err := b.machine.Get(t.Context(), pintest.Cid(2)); !errors.Is(err, state.ErrNotFound) {
		t.Errorf("a pin that is too large: %v", err)
	}
	events, err := b.machine.EventsAfter(t.Context(), EndOf(0), 100)
	events = slices.DeleteFunc(events, func(e Event) bool { return e.Kind != OpUnpin })
	if err != nil || len(events) != 1 || events[0].Cid != pintest.Cid(2) {
		t.Errorf("removed are %v, %v", events, err)
	}
	b.gives(nil, SettleOp(pintest.Cid(3), 30))
	b.unsettled()
	b.gives(ErrOverBytes, ofUnknownSize("a", 4, 9, 100)) // the quota is used up
	b.gives(nil, UnpinOp(pintest.Cid(1)))
	b.gives(nil, ofUnknownSize("a", 4, 9, 100))
	b.gives(nil, ofSize("a", 4, 20, 9, 100)) // a second pin may bring the size
	b.has("a", 2, 50)
	b.unsettled()
	b.gives(nil, ofUnknownSize("a", 5, 9, 100))
	b.gives(nil, UnpinOp(pintest.Cid(5)))
	b.unsettled()
	b.gives(state.ErrNotFound, SettleOp(pintest.Cid(5), 1))
	b.gives(nil, PinOp(pintest.Plain(6)))
	b.gives(state.ErrNotFound, SettleOp(pintest.Cid(6), 1))
}

// A failed atomic call counts for no account. Within a call, earlier operations free quota for
// later ones.
func TestAtomicCallsCountOnce(t *testing.T) {
	b := newQuotaRig(t)
	b.gives(nil, ofSize("a", 1, 10, 1, 10))
	errs := b.do(true, UnpinOp(pintest.Cid(1)), ofSize("a", 2, 11, 1, 10))
	if !errors.Is(errs[0], ErrNotApplied) || !errors.Is(errs[1], ErrOverBytes) {
		t.Errorf("results are %v", errs)
	}
	b.has("a", 1, 10)
	if err := errors.Join(b.do(true, UnpinOp(pintest.Cid(1)),
		ofSize("a", 2, 10, 1, 10))...); err != nil {
		t.Error(err)
	}
	b.has("a", 1, 10)
}

// In a random sequence of pins, settlements and unpins, no account exceeds its quota, the sums stay
// right, and a snapshot has the same numbers.
func TestAccountsAddUp(t *testing.T) {
	b := newQuotaRig(t)
	random := rand.New(rand.NewPCG(1, 2)) // a test
	names := []string{"a", "b", "c"}
	const maxPins, maxBytes = 10, 500
	for range 3000 {
		n, size, name := 1+random.IntN(40), random.Uint64N(120), names[random.IntN(3)]
		var op Op
		switch random.IntN(5) {
		case 0:
			op = ofSize(name, uint64(n), size, maxPins, maxBytes) // small
		case 1:
			op = ofUnknownSize(name, n, maxPins, maxBytes)
		case 2:
			op = SettleOp(pintest.Cid(n), size)
		case 3:
			op = UnpinOp(pintest.Cid(n))
		default:
			op = PinOp(pintest.Plain(n))
		}
		b.do(random.IntN(2) == 0, op)
		for _, name := range names {
			if got, err := b.machine.Account(name); err != nil || got.Pins > maxPins ||
				got.Bytes > maxBytes {
				t.Fatalf("account %s has %+v, %v", name, got, err)
			}
		}
	}
	sums := make(map[string]Account)
	for _, pin := range pintest.List(t, b.machine) {
		counted, err := b.machine.Charges(t.Context(), pin.Cid)
		if err != nil {
			t.Fatal(err)
		}
		for _, c := range counted {
			sum := sums[c.Account]
			sum.Pins, sum.Bytes = sum.Pins+1, sum.Bytes+c.Bytes
			sums[c.Account] = sum
		}
	}
	for _, name := range names {
		b.has(name, sums[name].Pins, sums[name].Bytes)
	}
	var snapshot bytes.Buffer
	testkit.Must(t, b.machine.Backup(&snapshot))
	other := testMachine(t, t.TempDir())
	testkit.Must(t, other.Restore(io.NopCloser(&snapshot)))
	if got, want := dump(t, other.Store), dump(t, b.machine.Store); len(got) != len(want) {
		t.Errorf("%d keys after a restore, want %d", len(got), len(want))
	}
}

// A snapshot is refused if its accounts are not the sums of its charges.
func TestSnapshotWithWrongAccountsIsRefused(t *testing.T) {
	b := newQuotaRig(t)
	b.gives(nil, ofSize("a", 1, 10, 1, 10))
	if err := b.machine.db.Set(accountKey("a"), Account{Pins: 1, Bytes: 9}.encode(),
		pebble.NoSync); err != nil {
		t.Fatal(err)
	}
	var snapshot bytes.Buffer
	testkit.Must(t, b.machine.Backup(&snapshot))
	if err := testMachine(t, t.TempDir()).Restore(io.NopCloser(&snapshot)); !errors.Is(err,
		ErrCorrupt) {
		t.Errorf("restored with %v", err)
	}
	if err := b.machine.db.Set(accountKey("a"), Account{Pins: 1, Bytes: 10}.encode(),
		pebble.NoSync); err != nil {
		t.Fatal(err)
	}
}

// goldenCharges is an entry with pins that count for an account.
func goldenCharges(t testing.TB) []byte {
	t.Helper()
	call, err := EncodeCall(false, ofSize("token 1", 1, 300, 5, 6000).IfRevision(0),
		ofUnknownSize("user a", 2, 0, 0), SettleOp(pintest.Cid(2), 300))
	if err != nil {
		t.Fatal(err)
	}
	return EncodeEntry(ClientID{1, 2, 3}, 302, call)
}

// goldenRecount is an entry that replaces the charge of a pin. Its operations use every flag.
func goldenRecount(t testing.TB) []byte {
	t.Helper()
	drop, add := ofSize("token 1", 1, 300, 5, 6000).IfRevision(7).RechargeOps("token 1")
	call, err := EncodeCall(true, drop, add)
	if err != nil {
		t.Fatal(err)
	}
	return EncodeEntry(ClientID{1, 2, 3}, 303, call)
}

func TestChargeEntryGolden(t *testing.T) {
	for name, data := range map[string][]byte{
		"entry-quota-v1": goldenCharges(t), "entry-recount-v1": goldenRecount(t),
	} {
		golden(t, name, data)
		if err := CheckEntry(data); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// BenchmarkPinAndUnpin measures a pin and its unpin, with and without an account.
func BenchmarkPinAndUnpin(b *testing.B) {
	const pins = 512
	for name, charge := range map[string]*Charge{"nobody": nil,
		"account": {Account: "token 1", MaxPins: pins, MaxBytes: pins, Bytes: 1, Known: true}} {
		b.Run(name, func(b *testing.B) {
			m := testMachine(b, b.TempDir())
			var bodies [2][]byte
			var ops [2][]Op
			for n := range pins {
				pin := PinOp(pintest.Plain(n))
				if charge != nil {
					pin = pin.WithCharge(*charge)
				}
				ops[0], ops[1] = append(ops[0], pin), append(ops[1], UnpinOp(pintest.Cid(n)))
			}
			for i := range bodies {
				var err error
				if bodies[i], err = EncodeCall(false, ops[i]...); err != nil {
					b.Fatal(err)
				}
			}
			index := uint64(0)
			for b.Loop() {
				for _, body := range bodies {
					index++
					entry := EncodeEntry(ClientID{1}, index, body)
					logged := &raft.Log{Index: index, Type: raft.LogCommand, Data: entry}
					if reply, ok := m.Apply(logged).(Reply); !ok || reply.Err != nil {
						b.Fatal(reply.Err)
					}
				}
			}
			b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N)/pins, "ns/pair")
		})
	}
}
