package genesis

import (
	"context"
	"fmt"
	"strings"
)

// Cell keeps one value that all peers can read, even peers that do not reach each other. Its
// methods may block until ctx ends.
type Cell interface {
	// Read returns the value, or an empty string if there is none.
	Read(ctx context.Context) (string, error)
	// Create stores the value if there is none. An existing value is not an error.
	Create(ctx context.Context, value string) error
}

// Record keeps the first members of a cluster in a cell. The first writer decides.
type Record struct{ cell Cell }

// NewRecord returns the record in a cell.
func NewRecord(cell Cell) *Record { return &Record{cell} }

// Read returns the first members, or an empty set if there are none.
func (r *Record) Read(ctx context.Context) (Set, error) {
	value, err := r.cell.Read(ctx)
	if err != nil || value == "" {
		return nil, err
	}
	set, err := parse(strings.Split(value, ","))
	if err != nil {
		return nil, fmt.Errorf("read the first members of the cluster: %w", err)
	}
	return set, nil
}

// Agree stores the first members if there are none, and returns the stored ones.
func (r *Record) Agree(ctx context.Context, set Set) (Set, error) {
	if err := r.cell.Create(ctx, strings.Join(set.texts(), ",")); err != nil {
		return nil, err
	}
	return r.Read(ctx)
}
