package accounts

import (
	"testing"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/test/testkit"
)

// mustChange commits a change through a peer.
func (r *rig) mustChange(decide func(*edit)) {
	r.t.Helper()
	err := r.registry.change(authz.AsOperator(r.t.Context()), func(e *edit) error {
		decide(e)
		return nil
	})
	testkit.Must(r.t, err)
}

// A change is decided again if another peer changes any record before its commit.
func TestChangesRace(t *testing.T) {
	named := func(id, name string) func(*edit) {
		return func(e *edit) { e.put(accountKeys+id, &account{Name: name}) }
	}
	for race, meanwhile := range map[string]func(*edit){
		"added":   named("new", "ann"),
		"changed": named("old", "ann"),
		"deleted": func(e *edit) { e.delete(accountKeys + "old") },
	} {
		t.Run(race, func(t *testing.T) {
			rigs := newRigs(t, 2, nil)
			rigs[0].mustChange(named("old", "bob"))
			raced, outdated := false, false
			rigs[0].mustChange(func(e *edit) {
				old := e.accounts["old"]
				outdated = e.accounts["new"] == nil && old != nil && old.Name == "bob"
				named("own", "own")(e)
				if !raced {
					raced = true
					rigs[1].mustChange(meanwhile)
				}
			})
			if outdated {
				t.Error("the change was committed on an outdated state")
			}
		})
	}
}
