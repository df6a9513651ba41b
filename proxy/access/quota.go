package access

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"

	wire "github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus"
)

// limits is the stored quota of an account; 0: no limit.
type limits struct {
	MaxPins  uint64 `json:"max_pins,omitempty"`
	MaxBytes uint64 `json:"max_bytes,omitempty"`
}

// owner returns the account of the credential.
func (c *credential) owner() consensus.Owner {
	o := consensus.Owner{Name: c.Account, Confined: !c.Scopes.allows(Admin), MaxPins: c.MaxPins,
		MaxBytes: c.MaxBytes, Publishes: c.Publishes}
	if o.Name == consensus.ByCluster {
		o.Name = ""
	}
	return o
}

// quota returns the limits of a credential, and its usage if it has any. Without WithStale it asks
// the leader.
func (r *Registry) quota(ctx context.Context, c *credential) (wire.Quota, error) {
	q := wire.Quota{MaxPins: c.MaxPins, MaxBytes: c.MaxBytes}
	owner := c.owner()
	if !owner.Limited() {
		return q, nil
	}
	used, err := r.values.Usage(ctx, owner.Name)
	if err != nil {
		return q, fmt.Errorf("look up the usage of %s: %w", owner.Name, err)
	}
	q.Used = &wire.Usage{Pins: used.Pins, Bytes: used.Bytes}
	return q, nil
}

// apply copies the limits that a request sets.
func (l *limits) apply(pins, bytes json.RawMessage) error {
	return cmp.Or(setLimit(&l.MaxPins, "max_pins", pins), setLimit(&l.MaxBytes, "max_bytes", bytes))
}

func setLimit(limit *uint64, name string, given json.RawMessage) error {
	if given == nil {
		return nil
	}
	*limit = 0 // for null
	if json.Unmarshal(given, limit) != nil || *limit == 0 && string(given) != "null" {
		return invalid("%s: must be a whole number above 0, or null for no limit", name)
	}
	return nil
}
