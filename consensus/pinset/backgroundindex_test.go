package pinset

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/cockroachdb/pebble/v2"

	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/pintest"
)

// applyNext applies operations as the next log entry.
func applyNext(t *testing.T, m *Machine, ops ...Op) {
	t.Helper()
	index := m.Applied() + 1
	m.Apply(command(t, index, 1, index, ops...))
}

// claimOps returns operations that pin the CIDs with the numbers from <= n < to for an owner.
func claimOps(owner string, from, to int) (ops []Op) {
	for n := from; n < to; n++ {
		p := pintest.Plain(n)
		p.Name, p.Metadata = fmt.Sprint("pin ", n), map[string]string{"k": "v"}
		ops = append(ops, Entry{Cid: p.Cid}.With(Claim{Owner: owner, Pin: p}).Op())
	}
	return ops
}

// tenantView returns the view of an account that sees only its own pins, and counts those it reads.
func tenantView(m *Machine, account string, read *int) OwnerView {
	return OwnerView{Store: m.Store, Owner: account, Sees: func(e Entry) bool {
		*read += min(len(e.Claims), 1)
		return slices.ContainsFunc(e.Claims, func(c Claim) bool { return c.payer() == account })
	}}
}

func TestTenantReadsOnlyItsPins(t *testing.T) {
	m := testMachine(t, t.TempDir())
	applyNext(t, m, claimOps("user a", 0, 4)...)
	object := pintest.Plain(4)
	object.Name, object.Metadata = "pin of an object", map[string]string{"k": "v"}
	claim := Claim{Owner: "bucket 1", Account: "user a", Pin: object}
	applyNext(t, m, Entry{Cid: object.Cid}.With(claim).Op())
	for _, foreign := range [][2]int{{5, 50}, {50, 500}} {
		applyNext(t, m, claimOps("user b", foreign[0], foreign[1])...)
		for _, q := range []Query{{}, {ByDate: true, Backward: true}, {NamePrefix: "pin"},
			{MetaKey: "k"}} {
			read := 0
			if found := pages(t, tenantView(m, "user a", &read), q); len(found) != 5 || read != 5 {
				t.Errorf("%+v among %d pins: found %d and read %d, want 5", q, foreign[1], len(found), read)
			}
		}
	}
}

// requestOp stores a request for the CID with the number n.
func requestOp(time string, n int) Op {
	return requestOpWith(time, n, fmt.Sprintf(`{"meta":{"app":"a","n":"%d"},"account":"user a"}`, n))
}

// requestOpWith is like requestOp, with the given JSON part.
func requestOpWith(time string, n int, rest string) Op {
	data := append([]byte{RequestVersion}, make([]byte, 8)...)
	data = appendBytes(appendBytes(data, pintest.Cid(n).Bytes()), []byte("name"))
	return SetValueOp(RequestKeys+time, append(data, rest...))
}

// requestOps stores the requests with the numbers from <= n < to.
func requestOps(from, to int) (ops []Op) {
	for n := from; n < to; n++ {
		time := fmt.Sprintf("%016x", n)
		ops = append(ops, requestOp(time, n),
			SetValueOp(RequestCidKeys+pintest.Cid(n).String()+"/"+time, nil))
	}
	return ops
}

// backgroundKeys returns the background indexes with their mark, once they are complete.
func backgroundKeys(t *testing.T, m *Machine) map[string]string {
	t.Helper()
	keys := dump(t, m.Store)
	maps.DeleteFunc(keys, func(k, _ string) bool { return k < keyBuilt || k >= endOfBackground })
	return keys
}

// An earlier release maintains neither the newer indexes nor their marks. The next start builds
// them again, while entries are applied, and lists are right meanwhile.
func TestBackgroundIndexesAfterRollback(t *testing.T) {
	t.Run("all", func(t *testing.T) { testRollback(t, keyBuilt) })
	t.Run("metadata", func(t *testing.T) { testRollback(t, keyMetadataBuilt) })
}

// testRollback imitates a release that does not know the background keys from firstUnknown on.
func testRollback(t *testing.T, firstUnknown string) {
	const n = 3 * stepWrites
	dir, steady := t.TempDir(), testMachine(t, t.TempDir())
	m := testMachine(t, dir)
	apply := func(ops ...Op) {
		applyNext(t, m, ops...)
		applyNext(t, steady, ops...)
	}
	apply(slices.Concat(claimOps("user a", 0, n), requestOps(0, n))...)
	stale := backgroundKeys(t, m)
	apply(slices.Concat(claimOps("user a", n, n+2), requestOps(n, n+2))...)
	apply(UnpinOp(pintest.Cid(0)), DelValueOp(fmt.Sprintf("%s%016x", RequestKeys, 0)))
	maps.DeleteFunc(stale, func(key, _ string) bool { return key < firstUnknown })
	err := m.db.DeleteRange([]byte(firstUnknown), []byte(endOfBackground), pebble.NoSync)
	for key, value := range stale {
		err = errors.Join(err, m.db.Set([]byte(key), []byte(value), pebble.NoSync))
	}
	testkit.Must(t, errors.Join(err, m.Close()))

	testkit.Must(t, testMachine(t, dir).Close()) // may interrupt the build
	m = testMachine(t, dir)
	for i := 1; i <= 5; i++ {
		apply(UnpinOp(pintest.Cid(i)), DelValueOp(fmt.Sprintf("%s%016x", RequestKeys, n-i)))
		if found := pages(t, tenantView(m, "user a", new(0)), Query{}); len(found) != n+1-i {
			t.Errorf("found %d pins, want %d", len(found), n+1-i)
		}
	}
	if got, want := backgroundKeys(t, m), backgroundKeys(t, steady); !maps.Equal(got, want) {
		t.Errorf("the built indexes have %d keys, want %d others", len(got), len(want))
	}
	testkit.Must(t, m.Close())
	m = testMachine(t, dir)
	for _, b := range m.builds {
		if complete, err := m.hasIndex(t.Context(), b.markKey); !complete || err != nil {
			t.Errorf("a clean restart builds the indexes of %q again: %v", b.markKey, err)
		}
	}
}

// Readers do not use an index whose build is unfinished.
func TestUnfinishedIndexIsUnused(t *testing.T) {
	m := testMachine(t, t.TempDir())
	applyNext(t, m, claimOps("user a", 0, 3)...)
	testkit.Must(t, m.discardIndexes(m.builds[0], m.Applied()))
	applyNext(t, m, claimOps("user a", 3, 4)...)
	complete, err := m.HasRequestIndex(t.Context())
	found := len(pages(t, tenantView(m, "user a", new(0)), Query{}))
	if complete || err != nil || found != 4 {
		t.Errorf("found %d pins; complete: %t, %v", found, complete, err)
	}
	m.build()
}

// Snapshots have no keys of the indexes, and the receiver builds its own.
func TestBackgroundIndexesAfterRestore(t *testing.T) {
	from, to := testMachine(t, t.TempDir()), testMachine(t, t.TempDir())
	applyNext(t, from, slices.Concat(claimOps("user a", 0, stepWrites+1), requestOps(0, 3))...)
	var snapshot bytes.Buffer
	testkit.Must(t, from.Backup(&snapshot))
	testkit.Must(t, to.Restore(io.NopCloser(&snapshot)))
	if got, want := backgroundKeys(t, to), backgroundKeys(t, from); !maps.Equal(got, want) {
		t.Errorf("the receiver's indexes have %d keys, want %d others", len(got), len(want))
	}
}

func TestCountRequests(t *testing.T) {
	random, m := rand.New(rand.NewPCG(testkit.Seed(t), 0)), testMachine(t, t.TempDir())
	keys := []string{RequestKeys, RequestKeys + "\x7f"}
	var ops []Op
	for range 200 { // the times differ in few or in many digits
		ops = append(ops, requestOp(fmt.Sprintf("%016x", ^(random.Uint64()>>random.IntN(60))), 0))
		keys = append(keys, ops[len(ops)-1].Value.Key)
	}
	applyNext(t, m, ops...)
	half, item := RequestsOf("user a").Unfinished(), AllRequests.WithMetadata("app", "a")
	for i := range 300 {
		group := [][]RequestGroup{{half}, {item}, {half, item}}[i%3]
		from, to := keys[random.IntN(len(keys))], keys[random.IntN(len(keys))]
		want, err1 := m.ValuesBetween(t.Context(), from, to, len(keys))
		listed, err2 := m.Requests(t.Context(), group, from, to, len(keys))
		n, err3 := m.CountRequests(t.Context(), group, from, to)
		if err := errors.Join(err1, err2, err3); err != nil || n != len(want) || len(listed) != n {
			t.Errorf("%q to %q: counted %d, listed %d, want %d: %v", from, to, n, len(listed),
				len(want), err)
		}
	}
}
