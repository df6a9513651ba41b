package compat

import (
	"context"
	"fmt"
	"sync"

	"github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs-cluster/ipfs-cluster/version"
	rpc "github.com/libp2p/go-libp2p-gorpc"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/peer/link"
)

// Self is this peer.
type Self interface {
	ID(ctx context.Context) api.ID
	RepoGCLocal(ctx context.Context) (api.RepoGC, error)
	RecoverLocal(ctx context.Context, c api.Cid) (api.PinInfo, error)
	RecoverAllLocal(ctx context.Context, f func(api.PinInfo) error) error
}

// Service answers the RPC calls of members. The RPC library needs it exported.
type Service struct {
	self Self
	gate *link.Gate
}

// Serve answers the peers that isMember accepts. end stops serving, and waits for running calls.
func Serve(h host.Host, self Self, isMember func(peer.ID) bool) (end func() error, err error) {
	s := &Service{self, link.NewGate()}
	server := rpc.NewServer(h, version.RPCProtocol,
		rpc.WithAuthorizeFunc(func(id peer.ID, _, _ string) bool { return isMember(id) }))
	for _, name := range []string{"Cluster", "PinTracker"} {
		if err := server.RegisterName(name, s); err != nil {
			return nil, fmt.Errorf("register service %s: %w", name, err)
		}
	}
	return func() error {
		h.RemoveStreamHandler(version.RPCProtocol)
		s.gate.Close()
		return nil
	}, nil
}

// ID describes this peer.
func (s *Service) ID(ctx context.Context, _ struct{}, out *api.ID) error {
	return s.gate.Run(ctx, func(ctx context.Context) error { *out = s.self.ID(ctx); return nil })
}

// RepoGCLocal collects garbage on this peer's node.
func (s *Service) RepoGCLocal(ctx context.Context, _ struct{}, out *api.RepoGC) error {
	return s.gate.Run(ctx, func(ctx context.Context) (err error) {
		*out, err = s.self.RepoGCLocal(ctx)
		return err
	})
}

// Recover retries one pin.
func (s *Service) Recover(ctx context.Context, c api.Cid, out *api.PinInfo) error {
	return s.gate.Run(ctx, func(ctx context.Context) (err error) {
		*out, err = s.self.RecoverLocal(ctx, c)
		return err
	})
}

// RecoverAllLocal retries the failed pins of this peer, and lists them.
func (s *Service) RecoverAllLocal(ctx context.Context, _ <-chan struct{},
	out chan<- api.PinInfo) error {
	defer close(out)
	return s.gate.Run(ctx, func(ctx context.Context) error {
		return s.self.RecoverAllLocal(ctx, func(p api.PinInfo) error { return syncs.Send(ctx, out, p) })
	})
}

// Call returns a function that calls a method of another member's Service.
func Call[Q, A any](h host.Host, service,
	method string) func(context.Context, peer.ID, Q) (A, error) {
	client := rpc.NewClient(h, version.RPCProtocol)
	return func(ctx context.Context, id peer.ID, in Q) (none A, err error) {
		out := new(A) // the client may still write to it after an error
		if err := client.CallContext(ctx, id, service, method, in, out); err != nil {
			return none, err
		}
		return *out, nil
	}
}

// RecoverAll calls RecoverAllLocal on another member.
func RecoverAll(ctx context.Context, h host.Host, id peer.ID) (all []api.PinInfo, err error) {
	nothing := make(chan struct{})
	out := make(chan api.PinInfo)
	close(nothing)
	var calling sync.WaitGroup
	calling.Go(func() { // Stream closes out
		err = rpc.NewClient(h, version.RPCProtocol).Stream(ctx, id, "Cluster", "RecoverAllLocal",
			nothing, out)
	})
	for info := range out {
		all = append(all, info)
	}
	calling.Wait()
	return all, err
}
