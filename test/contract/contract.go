// Package contract checks that a kind of resource fulfils every duty that it has towards the core.
// It runs real peers, and uses only the APIs that clients use.
//
// Each pins.Resource has a file contract_test.go with a test that calls [Run]; make lint fails
// without one. feature/sites/contract_test.go is a short example. To run it:
//
//	go test -count 1 -run TestContract ./feature/sites
//
// Start reading at duties below. Each duty says what a resource that fails it probably lacks.
package contract

import (
	"testing"
)

// Subject describes how a client uses one kind of resource. The suite chooses the names, which
// consist of lower-case letters, digits and hyphens, and are unique in the cluster.
type Subject struct {
	// Kind is the Name in the resource's pins.Kind.
	Kind string
	// Create makes a resource with content, which fits into one block. It returns the CID of the
	// content, or "" if this kind has none. [Caller.Store] helps an API that takes a CID.
	Create func(c *Caller, name string, content []byte) (cid string, err error)
	// List returns the names of the resources that the caller sees, except those that have failed.
	List func(c *Caller) ([]string, error)
	// Delete removes a resource, whose content has this CID.
	Delete func(c *Caller, name, cid string) error
}

// duty is one thing that the core promises for every resource.
type duty struct {
	name  string
	check func(*trial)
	hint  string // for the author of a resource that fails
}

func duties() []duty {
	return []duty{
		{"tenants", checkTenants, "check each record's account with consensus.OwnerOf(ctx).May"},
		{"garbage collection", checkCollection, "commit each record together with its use of the " +
			"content, with Pinset.CommitUses or Pinset.Keep, and release the use with the record"},
		{"unpin", checkUnpin, "Resource.Needs must refuse while a record has the content"},
		{"quota", checkQuota, "claim the content with the context of the request"},
		{"audit", checkAudit, "set Audited in the rows of the routes that change something, and " +
			"commit with the context of the request"},
		{"hand-over", checkHandOver, "set Feature.Resource; its HandOver must change the account of " +
			"each record, and count them"},
		{"export", checkExport, "Resource.Roots must list all content, with its account"},
		{"backup", checkBackup, "store records as replicated values, in a space that is not Unsaved"},
		{"full restore", checkFullRestore, "read records from the replicated state, and keep no copy " +
			"in memory that a restore leaves behind"},
		{"restore of pins only", checkPinsOnlyRestore, "Kind.ClaimPrefix must begin the owners of its " +
			"claims, and Resource.Roots must name the same owners"},
		{"repair", checkRepair, "set Kind.Counted, and list each use in Resource.Roots"},
	}
}

// Run starts a cluster with tenants, and checks each duty in a subtest.
func Run(t *testing.T, s Subject) {
	if s.Kind == "" || s.Create == nil || s.List == nil || s.Delete == nil {
		t.Fatal("the subject needs Kind, Create, List and Delete")
	}
	var failed []duty
	t.Cleanup(func() { // after the logs of the peers
		for _, d := range failed {
			t.Logf("%s fail the duty %q: %s", s.Kind, d.name, d.hint)
		}
	})
	shared := startCluster(t, t.TempDir(), 3)
	for _, d := range duties() { // one after the other, because restores change the whole cluster
		if !t.Run(d.name, func(t *testing.T) { d.check(newTrial(t, shared, s)) }) {
			failed = append(failed, d)
		}
	}
}
