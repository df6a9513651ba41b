package ipns

import (
	"bytes"
	"context"
	"errors"
	"strings"

	"github.com/ipfs/boxo/ipns"
	irouting "github.com/ipfs/kubo/routing"
	"github.com/libp2p/go-libp2p/core/routing"

	"github.com/underlay/underlay/internal/syncs"
)

// router is the node's routing together with the cluster's records.
type router struct {
	irouting.ProvideManyRouter
	service *Service
	public  bool // for gateway clients, whose new records go only to the network
}

func (s *Service) publicRouter() *router { return &router{s.o.Node.Routing, s, true} }

// nameOf returns the name in a key of a value store.
func nameOf(key string) (ipns.Name, bool) {
	if !strings.HasPrefix(key, ipns.NamespacePrefix) {
		return ipns.Name{}, false
	}
	name, err := ipns.NameFromRoutingKey([]byte(key))
	return name, err == nil
}

// find returns the cluster's record of a name, see Service.find.
func (r *router) find(ctx context.Context, name ipns.Name) (rec []byte, ours bool, err error) {
	if r.public {
		if ctx, err = r.service.leasedContext(ctx); err != nil {
			return nil, false, err
		}
	}
	return r.service.find(ctx, name)
}

// GetValue implements routing.ValueStore.
func (r *router) GetValue(ctx context.Context, key string, o ...routing.Option) ([]byte, error) {
	name, ok := nameOf(key)
	if !ok {
		return r.ProvideManyRouter.GetValue(ctx, key, o...)
	}
	rec, ours, err := r.find(ctx, name)
	if err != nil || ours {
		return rec, err
	}
	upstream, err := r.ProvideManyRouter.GetValue(ctx, key, o...)
	if rec == nil || err == nil && r.service.supersedes(key, upstream, rec) {
		return upstream, err
	}
	return rec, nil
}

// SearchValue implements routing.ValueStore.
func (r *router) SearchValue(ctx context.Context, key string,
	o ...routing.Option) (<-chan []byte, error) {
	name, ok := nameOf(key)
	if !ok {
		return r.ProvideManyRouter.SearchValue(ctx, key, o...)
	}
	rec, ours, err := r.find(ctx, name)
	if err != nil {
		return nil, err
	}
	if rec == nil {
		return r.ProvideManyRouter.SearchValue(ctx, key, o...)
	}
	var upstream <-chan []byte
	if !ours {
		upstream, err = r.ProvideManyRouter.SearchValue(ctx, key, o...)
	}
	out := make(chan []byte, 1)
	out <- rec
	if upstream == nil || err != nil { // no other record is newer
		close(out)
		return out, nil
	}
	go func() {
		defer close(out)
		for next := range upstream {
			if !r.service.supersedes(key, next, rec) {
				continue
			}
			rec = next
			if syncs.Send(ctx, out, rec) != nil {
				return
			}
		}
	}()
	return out, nil
}

// supersedes reports whether a record is better than an old one.
func (s *Service) supersedes(key string, rec, old []byte) bool {
	best, err := s.node.RecordValidator.Select(key, [][]byte{old, rec})
	return err == nil && best == 1 && !bytes.Equal(rec, old)
}

// PutValue implements routing.ValueStore. The cluster stores a valid record if it is the newest.
// The network gets it in any case, and its error is returned.
func (r *router) PutValue(ctx context.Context, key string, rec []byte, o ...routing.Option) error {
	if name, ok := nameOf(key); ok && !r.public && r.service.validate(name, rec) == nil {
		if err := r.service.refuseInTrial(ctx); err != nil {
			return err
		}
		if err := r.service.put(ctx, name, rec); err != nil && !errors.Is(err, errOlder) {
			return err
		}
	}
	return r.ProvideManyRouter.PutValue(ctx, key, rec, o...)
}
