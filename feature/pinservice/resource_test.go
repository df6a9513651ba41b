package pinservice

import (
	"testing"

	"github.com/underlay/underlay/consensus/authz"
)

// A replacement that began before the hand-over of its request is charged to the new owner.
func TestReplacementDuringHandOver(t *testing.T) {
	r, admin := newRig(t), authz.AsOperator(t.Context())
	old, err := r.create(authz.WithOwner(admin, authz.Owner{Name: "giver"}),
		Pin{Cid: cidOf(t, 1)})
	if err != nil {
		t.Fatal(err)
	}
	r.owner = func(id string) authz.Owner { // runs between the lookup and the commit
		if _, err := r.HandOver(admin, "giver", authz.Owner{Name: "heir"}); err != nil {
			t.Error(err)
		}
		return authz.Owner{Name: id, MaxPins: 9}
	}
	if _, err := r.replace(authz.WithAllOwners(admin), old.id, Pin{Cid: cidOf(t, 2)}); err != nil {
		t.Fatal(err)
	}
	for account, want := range map[string]uint64{"giver": 0, "heir": 1} {
		if used, err := r.Usage(admin, account); used.Pins != want || err != nil {
			t.Errorf("the %s pays for %d pins, %v, want %d", account, used.Pins, err, want)
		}
	}
}
