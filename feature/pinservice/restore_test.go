package pinservice

import (
	"context"
	"log/slog"
	"testing"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/test/testkit/peertest"
)

// After a forced restore a request has both its record and its claim, or neither.
func TestRequestDuringARestore(t *testing.T) {
	p, ctx := peertest.Start(t, nil), authz.AsOperator(t.Context())
	s := newService(p.Replicated(), p.API(), p.Pinset().Allocator, Options{
		Logger: slog.New(slog.DiscardHandler),
		Owner:  func(id string) authz.Owner { return authz.Owner{Name: id} }})
	if err := p.Pinset().Resources.Register(s); err != nil {
		t.Fatal(err)
	}
	if _, err := s.create(ctx, Pin{Cid: cidOf(t, 0)}); err != nil {
		t.Fatal(err)
	}
	r, pin := peertest.Backup(t, p), Pin{Cid: cidOf(t, 1)}
	if _, err := s.create(ctx, pin); err != nil {
		t.Fatal(err)
	}
	var meanwhile request
	r.OnChecked = func(context.Context) (err error) {
		meanwhile, err = s.create(ctx, pin)
		return err
	}
	if _, err := p.Restore(ctx, r); err != nil {
		t.Fatal(err)
	}
	entry, err := p.Replicated().Local().Entry(ctx, pin.Cid)
	if err != nil || len(entry.Claims) != 1 || !entry.PinOf(meanwhile.owner()).Defined() {
		t.Errorf("the claims are %v, %v, want only %s", entry.Claims, err, meanwhile.owner())
	}
}
