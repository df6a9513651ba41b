package pins

import (
	"context"

	"github.com/underlay/underlay/consensus"
)

// Confidential is a Resource with records whose keys and data must both be unreadable without the
// cluster's secret.
type Confidential interface {
	// Confidential reports whether the record under a key is confidential. Backups encrypt such
	// records.
	Confidential(ctx context.Context, key string) (bool, error)
	// Collecting is called before all members collect garbage. The returned function is called only if
	// every collection succeeds.
	Collecting(ctx context.Context) (done func() error, err error)
}

// eachConfidential calls f for each resource that implements Confidential, until f fails.
func (reg *Registry) eachConfidential(f func(Confidential) error) error {
	for _, r := range reg.registered {
		if c, ok := r.(Confidential); ok {
			if err := f(c); err != nil {
				return err
			}
		}
	}
	return nil
}

// IsConfidential reports whether any resource has a confidential record under a key.
func (reg *Registry) IsConfidential(ctx context.Context, key string) (is bool, err error) {
	err = reg.eachConfidential(func(c Confidential) error {
		says, err := c.Confidential(ctx, key)
		is = is || says
		return err
	})
	return is, err
}

// Collecting tells all resources that all members are about to collect garbage. The caller calls
// done if they all succeed.
func (reg *Registry) Collecting(ctx context.Context) (done func() error, err error) {
	var all []func() error
	err = reg.eachConfidential(func(c Confidential) error {
		one, err := c.Collecting(consensus.AsOperator(ctx))
		all = append(all, one)
		return err
	})
	if err != nil {
		return nil, err
	}
	return func() error {
		for _, one := range all {
			if err := one(); err != nil {
				return err
			}
		}
		return nil
	}, nil
}
