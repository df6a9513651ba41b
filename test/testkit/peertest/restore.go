package peertest

import (
	"bytes"
	"context"
	"io"
	"testing"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/peer"
	"github.com/underlay/underlay/peer/pins"
	"github.com/underlay/underlay/peer/pins/backup"
	"github.com/underlay/underlay/peer/restore"
)

// Backup takes a backup, and returns the request that restores it with force.
func Backup(t testing.TB, p *peer.Peer) peer.RestoreRequest {
	t.Helper()
	var file bytes.Buffer
	r := peer.RestoreRequest{Force: true, Accounts: anyAccounts{},
		Open: func() io.Reader { return bytes.NewReader(file.Bytes()) }}
	write, err := p.Backup(authz.AsOperator(t.Context()))
	if err == nil {
		err = write(&file)
	}
	if err == nil {
		r.Summary, err = backup.Read(r.Open(), backup.Visitor{})
	}
	if err != nil {
		t.Fatalf("take a backup: %v", err)
	}
	return r
}

// anyAccounts all exist, and have no quota.
type anyAccounts struct{}

func (anyAccounts) RestoreRules(context.Context, restore.Source) (restore.Rules, error) {
	return restore.Rules{}, nil
}

func (anyAccounts) HasQuota(context.Context, string) (bool, error) { return false, nil }
func (anyAccounts) HasAccount(string) bool                         { return true }

// RepairProbe is a resource that calls OnRepair each time a restore is about to repair the claims.
// The state is then as a kill would leave it.
type RepairProbe struct {
	pins.Resource
	OnRepair func()
}

// Kind implements pins.Resource.
func (*RepairProbe) Kind() pins.Kind {
	return pins.Kind{Name: "probes", Singular: "a probe", ClaimPrefix: authz.ClaimPrefix("probes"),
		Counted: true}
}

// Roots implements pins.Resource.
func (p *RepairProbe) Roots(context.Context, func(pins.Root) error) error {
	p.OnRepair()
	return nil
}
