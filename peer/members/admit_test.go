package members

import (
	"io"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	ma "github.com/multiformats/go-multiaddr"

	"github.com/underlay/underlay/peer/link"
	"github.com/underlay/underlay/test/testkit"
)

// nameProtocol stands for raft and all other streams. Its handlers send their name.
const nameProtocol = "/test/name"

func sendName(name string) network.StreamHandler {
	return func(s network.Stream) {
		_, _ = io.WriteString(s, name) // the reader notices a failure
		_ = s.Close()
	}
}

// readName returns "" if the stream fails.
func readName(s network.Stream, err error) string {
	if err != nil {
		return ""
	}
	defer s.Close()
	name, _ := io.ReadAll(s)
	return string(name)
}

// The streams of a member lead to one process of each identity, in both directions.
func TestOnlyTheFirstProcessIsHeard(t *testing.T) {
	const slow, dead = processInfoTimeout / 2, time.Hour
	for name, row := range map[string]struct {
		original, clone time.Duration // their delays
		absent, stopped bool          // the original is not connected; it does not run
		heard           string
	}{
		"both quick":           {heard: "original"},
		"slow original":        {original: slow, heard: "original"},
		"slow clone":           {clone: slow, heard: "original"},
		"clone connects first": {absent: true},
		"moved peer":           {absent: true, stopped: true, heard: "clone"},
		"after a power cut":    {original: dead, heard: "clone"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			member, key := newWatcher(t), testkit.Key(t)
			original := startProcess(t, key, "original", time.Minute, row.original)
			clone := startProcess(t, key, "clone", 0, row.clone)
			h := admitting(member, original.Addrs())
			if row.stopped {
				_ = original.Close()
			}
			for _, p := range []process{original, clone} {
				p.Host.SetStreamHandler(nameProtocol, sendName(p.name))
				if p == clone || !row.absent {
					p.connect(t, member)
				}
			}
			got := readName(clone.NewStream(t.Context(), h.ID(), nameProtocol))
			if (got == "member") != (row.heard == "clone") {
				t.Errorf("the clone's stream gives %q", got)
			}
			attract(t, h.Network().ConnsToPeer(clone.ID()))
			if got := readName(h.NewStream(t.Context(), clone.ID(), nameProtocol)); got != row.heard {
				t.Errorf("the member's stream leads to %q, want %q", got, row.heard)
			}
			if row.heard == "original" &&
				readName(original.NewStream(t.Context(), h.ID(), nameProtocol)) != "member" {
				t.Error("the original is cut off")
			}
		})
	}
}

// admitting returns the member's host behind the check. Each peer has these recorded addresses.
func admitting(p *cloneGuard, recorded []ma.Multiaddr) *link.Admission {
	h := link.NewAdmission(p.o.Host)
	record := member{Addrs: recorded}
	h.SetCheck(func(conn network.Conn, _ bool) bool { return p.startedFirst(conn, record) })
	h.SetStreamHandler(nameProtocol, sendName("member"))
	return h
}

// attract makes libp2p choose the latest connection, by giving it the most streams.
func attract(t *testing.T, conns []network.Conn) {
	for range 8 {
		if _, err := conns[len(conns)-1].NewStream(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
}
