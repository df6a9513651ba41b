package ipns

import (
	"testing"

	"github.com/ipfs/kubo/core/coreapi"
	"github.com/ipfs/kubo/core/coreiface/options"

	"github.com/underlay/underlay/consensus/authz"
)

// `ipfs --offline name resolve` finds the record that another peer has published.
func TestResolveOffline(t *testing.T) {
	s := newState(t)
	here, there := newNames(t, s), newNames(t, s)
	key, name := newKey(t)
	value := newPath(t, "published elsewhere")
	if err := there.Node().Namesys.Publish(authz.AsOperator(t.Context()), key, value); err != nil {
		t.Fatal(err)
	}
	offline, err := coreapi.NewCoreAPI(here.Node(), options.Api.Offline(true))
	if err != nil {
		t.Fatal(err)
	}
	if got, err := offline.Name().Resolve(authz.AsOperator(t.Context()),
		name.String()); err != nil ||
		got.String() != value.String() {
		t.Errorf("leads to %v, %v, want %s", got, err, value)
	}
}
