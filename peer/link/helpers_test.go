package link

import (
	"bytes"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/metrics"

	"github.com/underlay/underlay/test/testkit"
)

// waitTimeout bounds waits. It is long enough for a loaded machine.
const waitTimeout = 20 * time.Second

var testSecret = bytes.Repeat([]byte{1}, 32)

func newHost(t testing.TB) host.Host {
	t.Helper()
	h, err := OpenHost(HostOptions{Listen: "127.0.0.1:0", Key: testkit.Key(t),
		Secrets:   NewSecrets(testSecret),
		Bandwidth: metrics.NewBandwidthCounter()})
	if err != nil {
		t.Fatalf("open host: %v", err)
	}
	t.Cleanup(func() {
		if err := h.Close(); err != nil {
			t.Errorf("close host: %v", err)
		}
	})
	return h
}
