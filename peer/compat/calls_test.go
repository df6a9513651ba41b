package compat_test

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/libp2p/go-libp2p/core/peer"
	mocknet "github.com/libp2p/go-libp2p/p2p/net/mock"

	"github.com/underlay/underlay/peer/compat"
)

// retrying is a peer that retries two pins, and then fails with err.
type retrying struct {
	compat.Self
	err error
}

func (r retrying) RecoverAllLocal(_ context.Context, f func(api.PinInfo) error) error {
	return errors.Join(f(api.PinInfo{Name: "a"}), f(api.PinInfo{Name: "b"}), r.err)
}

// RecoverAll returns the pins or the error of the other member.
func TestRecoverAll(t *testing.T) {
	for _, failure := range []error{nil, errors.New("store closed")} {
		network, err := mocknet.FullMeshConnected(2)
		if err != nil {
			t.Fatal(err)
		}
		defer network.Close()
		here, there := network.Hosts()[0], network.Hosts()[1]
		end, err := compat.Serve(there, retrying{err: failure}, func(peer.ID) bool { return true })
		if err != nil {
			t.Fatal(err)
		}
		defer end()
		got, err := compat.RecoverAll(t.Context(), here, there.ID())
		if failure != nil { // the library may drop the pins before an error
			if err == nil || !strings.Contains(err.Error(), failure.Error()) {
				t.Errorf("got the error %v, want %v", err, failure)
			}
		} else if err != nil || len(got) != 2 || got[0].Name != "a" || got[1].Name != "b" {
			t.Errorf("got %+v, %v; want two pins", got, err)
		}
	}
}
