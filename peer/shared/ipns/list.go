package ipns

import (
	"context"
	"fmt"
	"strings"

	"github.com/ipfs/boxo/ipns"

	"github.com/underlay/underlay/consensus"
)

// Published lists the names with a valid record of the cluster, from this peer's applied state.
func (n *Service) Published(ctx context.Context) ([]ipns.Name, error) {
	values, err := n.o.Values.Values(consensus.WithStale(ctx), publishedPrefix)
	if err != nil {
		return nil, fmt.Errorf("list names: %w", err)
	}
	var names []ipns.Name
	for _, value := range values {
		name, err := ipns.NameFromString(strings.TrimPrefix(value.Key, publishedPrefix))
		if err == nil && n.validate(name, value.Data) == nil {
			names = append(names, name)
		}
	}
	return names, nil
}
