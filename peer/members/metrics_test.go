package members

import (
	"strings"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
)

// A member that falls silent is an alert, and its metrics expire.
func TestSilentMembers(t *testing.T) {
	ids, now := []peer.ID{"a", "b"}, time.Now()
	hellos := []receivedHello{{Hello: Hello{Name: "a"}, received: now},
		{Hello: Hello{Name: "b"}, received: now.Add(-helloTTL)}}
	alerts := alertsOf(ids, hellos)
	if len(alerts) != 1 || alerts[0].Peer != ids[1] || alerts[0].Name != pingMetric ||
		time.Since(alerts[0].TriggeredAt) > helloTTL {
		t.Errorf("alerts: %+v", alerts)
	}
	for i, s := range hellos {
		ping := s.metrics(ids[i])[0]
		if !strings.Contains(ping.Value, `"peer_name":"`+s.Name+`"`) || ping.Expired() != (i == 1) {
			t.Errorf("ping: %+v", ping)
		}
	}
}
