package ipns

import (
	"context"
	"slices"
	"time"

	"github.com/ipfs/boxo/ipns"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/leadertask"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/space"
)

// On a plain kubo, the ID that `ipfs id` shows is the name of the key self. Here each node has an
// ID of its own, so all of them are aliases of the cluster's self.

// nodePrefix is a key prefix, followed by a node's ID as an IPNS name. The value is empty.
const nodePrefix = space.Node + "/"

// isNode reports whether a name is the ID of a current or former member's node.
func (s *Service) isNode(ctx context.Context, name ipns.Name) bool {
	// after an error only current members count
	known, _ := s.appliedValue(ctx, nodePrefix+name.String())
	return known.Revision != 0 || slices.Contains(s.o.Nodes(ctx), name.Peer())
}

// publishedSelf returns the name of the key self, if the cluster has published it.
func (s *Service) publishedSelf(ctx context.Context) (ipns.Name, bool) {
	self, err := s.o.Keys.ByName(ctx, "self")
	if err != nil || self.Private == nil {
		return ipns.Name{}, false
	}
	record, _ := s.appliedValue(ctx, RecordKey(self.Name))
	return self.Name, record.Data != nil
}

// MeansSelf reports whether a command's key option is an alias of the cluster's self. An imported
// key with the same ID takes precedence, and a tenant's self has no aliases.
func (s *Service) MeansSelf(ctx context.Context, key string) bool {
	name, err := ipns.NameFromString(key)
	if err != nil {
		return false
	}
	who := authz.OwnerOf(ctx)
	if who.Tenant && who.Name != "" || !s.isNode(ctx, name) {
		return false
	}
	all, err := s.o.Keys.All(ctx)
	return err == nil && all[name].Private == nil
}

// RecordNodesTask returns the leader task that stores the IDs of the members' nodes once self is
// published. Links with these IDs then outlive their machines.
func (s *Service) RecordNodesTask() leadertask.Task {
	return leadertask.Task{Name: "record the IDs of the nodes", Every: 5 * time.Second,
		Do: s.recordNodes}
}

func (s *Service) recordNodes(ctx context.Context) (more bool, err error) {
	if _, ok := s.publishedSelf(ctx); !ok {
		return false, nil
	}
	for _, id := range s.o.Nodes(ctx) {
		known, err := s.appliedValue(ctx, nodePrefix+ipns.NameFromPeer(id).String())
		if err == nil && known.Revision == 0 {
			err = s.commit(ctx, pinset.SetValueOp(known.Key, nil))
		}
		if err != nil {
			return false, err
		}
	}
	return false, nil
}
