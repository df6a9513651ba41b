package pinset

import (
	"context"
	"errors"
	"fmt"
	"testing"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/pintest"
)

// readAll describes the results of every kind of read, and returns their errors.
func readAll(ctx context.Context, m *Machine) (results string, errs []error) {
	note := func(result any, err error) {
		results += fmt.Sprintln(result)
		errs = append(errs, err)
	}
	note(m.Has(ctx, pintest.Cid(2)))
	note(m.Get(ctx, pintest.Cid(1)))
	note(m.Entry(ctx, pintest.Cid(1)))
	note(m.Entries(ctx, clusterapi.CidUndef, 10))
	note(m.Charges(ctx, pintest.Cid(1)))
	note(m.Len(ctx))
	note(m.Value(ctx, "key/a"))
	note(m.Values(ctx, "key/"))
	note(m.Scan(ctx, Query{}, func(p clusterapi.Pin) error { results += p.Cid.String(); return nil }))
	return results, errs
}

// A read snapshot sees no later change. It ends with an error, and never with another state.
func TestReadSnapshot(t *testing.T) {
	for name, test := range map[string]struct {
		end  func(m *Machine, release func()) error
		want error
	}{
		"released": {func(_ *Machine, release func()) error { release(); return nil }, ErrInvalid},
		"closed":   {func(m *Machine, _ func()) error { return m.Close() }, ErrClosed},
		"replaced": {func(m *Machine, _ func()) error {
			return restoreBytes(m, takeSnapshot(t, m))
		}, ErrReadSnapshotEnded},
	} {
		t.Run(name, func(t *testing.T) {
			b := newQuotaRig(t)
			b.do(true, ofSize("ann", 1, 10, 5, 100), SetValueOp("key/a", []byte("old")))
			before, _ := readAll(t.Context(), b.machine)
			ctx, release, err := b.machine.OpenReadSnapshot(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			defer release()
			b.do(true, UnpinOp(pintest.Cid(1)), PinOp(pintest.Plain(2)), PinOp(pintest.Plain(3)),
				SetValueOp("key/a", []byte("new")))
			if got, errs := readAll(ctx, b.machine); got != before || errors.Join(errs...) != nil {
				t.Errorf("the moment has\n%s\nwant\n%s\n%v", got, before, errs)
			}
			if got, _ := readAll(WithoutReadSnapshot(ctx), b.machine); got == before {
				t.Error("a thawed context still reads the moment")
			}
			testkit.Must(t, test.end(b.machine, release))
			_, errs := readAll(ctx, b.machine)
			for i, err := range errs {
				if !errors.Is(err, test.want) {
					t.Errorf("read %d: got %v, want %v", i, err, test.want)
				}
			}
		})
	}
}
