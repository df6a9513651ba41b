package sites

import (
	"fmt"
	"testing"

	"github.com/underlay/underlay/peer/shared/keys"
	"github.com/underlay/underlay/test/testkit"
)

// A change of a name without denied versions decodes no CID, however many versions it keeps.
func TestCostOfDenials(t *testing.T) {
	var a attempt
	for i := range 100 {
		a.after.Versions = append(a.after.Versions,
			keys.SiteVersion{Cid: testkit.BlockCID(fmt.Sprint(i))})
	}
	a.before.Versions = a.after.Versions[1:]
	ctx := t.Context()
	if n := testing.AllocsPerRun(5, func() { testkit.Must(t, new(Sites).deny(ctx, &a)) }); n > 50 {
		t.Errorf("%g allocations", n)
	}
}
