package access

import (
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
func (l *limits) apply(w wire.GrantRequest) error {
	for _, field := range []struct {
		name  string
		given json.RawMessage
		into  *uint64
	}{{"max_pins", w.MaxPins, &l.MaxPins}, {"max_bytes", w.MaxBytes, &l.MaxBytes}} {
		if field.given == nil {
			continue
		}
		most := uint64(0)
		err := json.Unmarshal(field.given, &most) // null leaves 0
		if err != nil || most == 0 && string(field.given) != "null" {
			return invalid("%s: must be a whole number above 0, or null for no limit",
				field.name)
		}
		*field.into = most
	}
	return nil
}
