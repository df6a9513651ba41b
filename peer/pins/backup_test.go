package pins

import (
	"encoding/json"
	"testing"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/peer/pins/backup"
	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/pintest"
)

// backupPinOf returns the lines of a backup, and the pins that are read from them.
func (r *running) backupPinOf() (lines string, all []backup.Pin) {
	r.t.Helper()
	if err := EachSaved(authz.AsOperator(r.t.Context()), r.o.Consensus, func(p backup.Pin) error {
		line, err := json.Marshal(p)
		if err == nil {
			lines += string(line) + "\n"
			all = append(all, backup.Pin{})
			err = json.Unmarshal(line, &all[len(all)-1])
		}
		return err
	}); err != nil {
		r.t.Fatal(err)
	}
	return lines, all
}

// A restored pin has its claims again, and counts for the same accounts with the same size.
func TestRestoreGivesPinsBackToTheirOwners(t *testing.T) {
	old, fresh := start(t), start(t)
	pins := pinsOn(t, 3, fresh.o.ID)
	ann := authz.Owner{Name: "user ann", Confined: true, MaxPins: 3, MaxBytes: 1 << 20}
	bob := authz.Owner{Name: "token b0b", Confined: true, MaxPins: 3}
	for i, owners := range [][]authz.Owner{{ann, bob, {}}, {bob}, {{}}} {
		for _, who := range owners {
			entry, err := old.o.Consensus.Local().Entry(t.Context(), pins[i].Cid)
			testkit.Must(t, err)
			claim := who.ClaimOf(who.Name)
			claim.Pin = pins[i]
			claim.Pin.Name = "of " + who.Name
			entry = entry.With(claim)
			entry.Pin.Allocations = pins[i].Allocations
			if err := records.Commit(authz.WithOwner(t.Context(), who), old.o.Consensus,
				entry.Op()); err != nil {
				t.Fatal(err)
			}
		}
	}
	want, saved := old.backupPinOf()
	if len(saved) != 3 || len(saved[0].Claims)+len(saved[1].Claims)+len(saved[2].Claims) != 5 {
		t.Fatalf("saved %s", want)
	}
	for what, before := range map[string][]backup.Pin{"an empty cluster": nil,
		"a cluster with other owners": pintest.Unowned(pins...)} {
		testkit.Must(t, fresh.restorePins(authz.AsOperator(t.Context()), before, nil))
		if err := fresh.restorePins(authz.WithOwner(t.Context(), authz.Owner{Name: "user root",
			MaxPins: 1}), saved, nil); err != nil {
			t.Fatal(err)
		}
		if got, _ := fresh.backupPinOf(); got != want {
			t.Errorf("%s: restored\n%s\nwant\n%s", what, got, want)
		}
	}
	for name, pins := range map[string]uint64{"user ann": 1, "token b0b": 2, "user root": 0} {
		if got, err := fresh.o.Consensus.Usage(authz.AsOperator(t.Context()),
			name); err != nil || got.Pins != pins {
			t.Errorf("%s has %+v, %v, want %d pins", name, got, err, pins)
		}
	}
	if _, err := fresh.Unpin(authz.WithOwner(t.Context(), bob), pins[2].Cid); err == nil {
		t.Error("bob has unpinned content of the operator")
	}
	if err := fresh.restorePins(authz.AsOperator(t.Context()), nil,
		[]clusterapi.Cid{pins[1].Cid}); err != nil {
		t.Fatal(err)
	}
}
