// Package contract checks that a kind of resource meets every requirement of the core.
// It runs real peers, and uses only the APIs that clients use.
//
// Each pins.Resource has a file contract_test.go with a test that calls [Run]; make lint fails
// without one. feature/sites/contract_test.go is a short example. To run it:
//
//	go test -count 1 -run TestContract ./feature/sites
//
// Start reading at basics and requirements below. Each has a hint for a resource that fails it.
package contract

import (
	"testing"

	"github.com/underlay/underlay/api"
)

// Subject describes how a client uses one kind of resource. The suite chooses the names, which
// consist of lower-case letters, digits and hyphens, and are unique in the cluster.
type Subject struct {
	// Kind is the Name in the resource's pins.Kind.
	Kind string
	// Create makes a resource with content, which fits into one block, and returns the CID of the
	// content. [Caller.Store] helps an API that takes a CID, and [Caller.JSON] calls any route.
	Create func(c *Caller, name string, content []byte) (cid string, err error)
	// List returns the names of the resources that the caller sees, except those that have failed.
	List func(c *Caller) ([]string, error)
	// Delete removes a resource, whose content has this CID.
	Delete func(c *Caller, name, cid string) error
	// RestorePart selects a resource for a restore of that one thing. It is nil if the kind has none.
	RestorePart func(name, cid string) api.RestorePart

	// NoContent is for a kind that refers to no content, such as keys. Its Create returns "".
	NoContent bool
	// Shared is for a kind that all accounts share while the cluster has no tenants, such as files.
	Shared bool
}

// requirement is one thing that the core promises for every resource.
type requirement struct {
	name  string
	check func(*fixture)
	hint  string // for the author of a resource that fails
}

// basics are the requirements that all others build on.
func basics() []requirement {
	return []requirement{
		{"registration", checkRegistration, "implement pins.Resource with this Kind, and set it as " +
			"Feature.Resource"},
		{"creation", checkCreation, "read records from the replicated state, without WithStale. " +
			"Commit each one with Pinset.CommitUses or Pinset.StoreAndClaim, with a use of its " +
			"content, and then wait for the holders"},
	}
}

func requirements() []requirement {
	return []requirement{
		{"scopes", checkScopes, "a route that changes something needs more than access.Read"},
		{"accounts", checkAccounts, "before a change, check the record's account with " +
			"authz.OwnerOf(ctx).May(authz.Change, authz.KindClaim, account)"},
		{"tenants", checkTenants, "list only the records that the owner of ctx may see, and check the " +
			"account of an existing record before replacing it"},
		{"garbage collection", checkCollection, "release the use of the content in the commit that " +
			"deletes the record"},
		{"unpin", checkUnpin, "Resource.Needs must refuse with the status 409 while a record has the " +
			"content"},
		{"quota", checkQuota, "claim the content with the context of the request"},
		{"audit", checkAudit, "commit with the context of the request. If the change claims no " +
			"content, set Audited in its row"},
		{"hand-over", checkHandOver, "Resource.HandOver must change the account in exactly the " +
			"records of the giver, and count them"},
		{"export", checkExport, "claim the content for the record's account, or list it in " +
			"Resource.Roots without an owner"},
		{"backup", checkBackup, restoreHint},
		{"full restore", checkFullRestore, restoreHint + ". For the plan, implement " +
			"restore.RuleProvider, and call Change.Describe for each of its records"},
		{"restore alone", checkRestoreAlone, "restore.Part must select all its values and claims, and " +
			"no others"},
		{"restore of pins only", checkPinsOnlyRestore, "Kind.ClaimPrefix must begin the owners of its " +
			"claims, and Resource.Roots must list each use with that owner and its account"},
		{"repair", checkRepair, "set Kind.Counted, and list each use in Resource.Roots with its owner " +
			"and its account"},
	}
}

const restoreHint = "if the resource is missing, its records must be replicated values that " +
	"backups include, without a copy in memory. If its content stays too long, Resource.Roots must " +
	"list each use with the owner of its claim"

// Run starts a cluster with tenants, and checks each requirement in a subtest.
func Run(t *testing.T, s Subject) {
	if s.Kind == "" || s.Create == nil || s.List == nil || s.Delete == nil {
		t.Fatal("the subject needs Kind, Create, List and Delete")
	}
	var failed []requirement
	t.Cleanup(func() { // after the logs of the peers
		for _, d := range failed {
			t.Logf("%s fail the requirement %q: %s", s.Kind, d.name, d.hint)
		}
	})
	shared := startCluster(t, t.TempDir(), 3)
	for _, stage := range [][]requirement{basics(), requirements()} {
		for _, d := range stage { // one after the other, because restores change the whole cluster
			if !t.Run(d.name, func(t *testing.T) { d.check(newFixture(t, shared, s)) }) {
				failed = append(failed, d)
			}
		}
		if len(failed) > 0 {
			return
		}
	}
}
