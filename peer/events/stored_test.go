package events_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/test/testkit/peertest"
)

// The bytes are those that earlier releases read and write.
func TestStoredAuditEntry(t *testing.T) {
	const form = `{"version":1,"at":"%s","account":"user ann","credential":"token 5f0c",` +
		`"from":"10.0.0.7 for 192.0.2.1","via":"%s","what":"POST /deny","detail":"deny x"}`
	p := peertest.Start(t, nil)
	state, ctx := p.Replicated(), authz.AsOperator(t.Context())
	want := api.AuditEntry{At: time.Date(2026, 1, 2, 3, 4, 5, 6e6, time.UTC), Account: "user ann",
		Credential: "token 5f0c", From: "10.0.0.7", Via: p.ID().String(), What: "POST /deny",
		Client: "192.0.2.1", Detail: "deny x"}

	old := fmt.Appendf(nil, form, "2026-01-02T03:04:05.006Z", want.Via)
	request := authz.WithAction(authz.WithActor(ctx, want.Account), &authz.Action{What: want.What,
		Source: authz.Source{Credential: want.Credential, From: authz.JoinFrom(want.From, want.Client)}})
	authz.Describe(request, "deny x")
	if _, err := state.Commit(request, consensus.CommitOptions{},
		pinset.SetValueOp("audit/0000000000000001-A", old)); err != nil {
		t.Fatal(err)
	}

	entries, err := p.Audit().Entries(ctx, api.AuditQuery{Limit: 10})
	if err != nil || len(entries) != 2 {
		t.Fatalf("the log has %+v, %v; want the old entry and a new one", entries, err)
	}
	want.ID = entries[0].ID
	if entries[0] != want {
		t.Errorf("the old entry is read as %+v, want %+v", entries[0], want)
	}
	values, err := state.Values(ctx, consensus.AuditPrefix)
	if err != nil {
		t.Fatal(err)
	}
	written := fmt.Sprintf(form, entries[1].At.Format(time.RFC3339Nano), want.Via)
	if got := string(values[1].Data); got != written {
		t.Errorf("the new entry is stored as\n%s, want\n%s", got, written)
	}
}
