package logging

import (
	"fmt"
	"strings"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"
)

func TestMembersAreNamed(t *testing.T) {
	const known, other = "12D3KooWDnV7ea57jTZNwqZbURL9cD1oPJLjU6E9fGP3knstknEK",
		"12D3KooWDnV7ea57jTZNwqZbURL9cD1oPJLjU6E9fGP3knstknEL"
	id, err := peer.Decode(known)
	if err != nil {
		t.Fatal(err)
	}
	var out strings.Builder
	log := New(Options{Writer: &out, RecentBytes: 1 << 10}).Logger(Main)
	NameMember(Named(log, Peer), known, "host-2")
	log.Error("down", "peer", id, "leader", known, "new", other,
		"error", fmt.Errorf("dial %s: no", id))
	want := " peer=" + known + " leader=" + known + " new=" + other + ` error="dial ` + known +
		`: no" peer_name=host-2 leader_name=host-2 error_peer_name=host-2` + "\n"
	if !strings.HasSuffix(out.String(), want) {
		t.Errorf("got %q, want the end %q", out.String(), want)
	}
}
