package pinset

import (
	"context"
	"sync/atomic"

	"github.com/underlay/underlay/internal/wake"
)

// appliedIndex is the index of the last applied entry that holds operations.
type appliedIndex struct {
	index atomic.Uint64
	grown wake.All
}

func (a *appliedIndex) get() uint64 { return a.index.Load() }

func (a *appliedIndex) set(index uint64) {
	if a.index.Swap(index) != index {
		a.grown.Wake()
	}
}

// Applied returns the index of the last applied entry that holds operations.
func (m *Machine) Applied() uint64 { return m.applied.get() }

// WaitApplied waits until Applied reaches index. It fails with ErrClosed or ctx's error.
func (m *Machine) WaitApplied(ctx context.Context, index uint64) error {
	for grown := m.applied.grown.Next(); m.Applied() < index; grown = m.applied.grown.Next() {
		select {
		case <-grown:
		case <-m.done:
			return ErrClosed
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return nil
}
