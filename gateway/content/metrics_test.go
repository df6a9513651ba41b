package content

import (
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

func TestCountingACachedResponseAllocatesNothing(t *testing.T) {
	m, err := newMeter(prometheus.NewRegistry())
	if err != nil {
		t.Fatal(err)
	}
	if n := testing.AllocsPerRun(100, func() {
		s := m.seriesFor("/ipns/example.org/")
		s.requests[""]().Inc()
		m.observeResponse(s, outcome{status: 206, body: indexBody}, time.Now())
	}); n != 0 {
		t.Errorf("%v allocations, want none", n)
	}
}
