package meter

import "testing"

// BenchmarkCommitObserved measures the instruments of one change of the state.
func BenchmarkCommitObserved(b *testing.B) {
	m := New("bench")
	o := m.Consensus
	b.ReportAllocs()
	for b.Loop() {
		o.Commit(.003)
		o.Batch(1)
		o.Log(.001)
	}
}
