package accounts

import (
	"testing"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/capability"
	"github.com/underlay/underlay/test/testkit"
)

// mustChange commits a change through a peer, and returns the revision of changeKey afterwards.
func (r *rig) mustChange(decide func(*edit)) uint64 {
	r.t.Helper()
	err := r.registry.change(consensus.AsOperator(r.t.Context()), func(e *edit) error {
		decide(e)
		return nil
	})
	testkit.Must(r.t, err)
	guard, _ := r.values.Value(r.t.Context(), changeKey)
	return guard.Revision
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
		for _, upgrade := range []string{"unfinished", "finishing", "finished"} {
			t.Run(race+"/"+upgrade, func(t *testing.T) {
				rigs := newRigs(t, 2, nil)
				if upgrade != "finished" {
					rigs[0].finishUpgradeTo(capability.Finishing)
				}
				guard, raced, outdated := rigs[0].mustChange(named("old", "bob")), false, false
				guardAfter := rigs[0].mustChange(func(e *edit) {
					old := e.accounts["old"]
					outdated = e.accounts["new"] == nil && old != nil && old.Name == "bob"
					named("own", "own")(e)
					if raced {
						return
					}
					raced = true
					if upgrade == "finishing" {
						rigs[1].finishUpgradeTo(capability.Current)
					}
					rigs[1].mustChange(meanwhile)
				})
				if outdated {
					t.Error("the change was committed on an outdated state")
				}
				if (guardAfter == guard) != (upgrade != "unfinished") {
					t.Errorf("the revision of %s went from %d to %d", changeKey, guard, guardAfter)
				}
			})
		}
	}
}
