package sitescli

import (
	"cmp"
	"context"
	"maps"
	"net/url"
	"sync"

	"github.com/ipfs-cluster/ipfs-cluster/adder"
	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/boxo/files"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/peer/ipfs/cidprofile"
)

// builder builds the DAG of the only entry of content, and returns its root. It calls report for
// each file and folder.
type builder func(ctx context.Context, content files.Directory, to blockSink,
	report func(clusterapi.AddedOutput)) (cid.Cid, error)

// builderFor returns the builder that a peer uses for an upload with these options.
func builderFor(options url.Values) (builder, error) {
	profile, err := cidprofile.Apply(maps.Clone(options))
	if err != nil {
		return nil, err
	}
	if profile != nil {
		return profileBuilder(profile), nil
	}
	params, err := clusterapi.AddParamsFromQuery(options)
	return defaultBuilder(params), err
}

func profileBuilder(profile *cidprofile.Profile) builder {
	return func(ctx context.Context, content files.Directory, to blockSink,
		report func(clusterapi.AddedOutput)) (cid.Cid, error) {
		entries := content.Entries()
		if !entries.Next() {
			return cid.Undef, cmp.Or(entries.Err(), errNoBase)
		}
		root, err := cidprofile.Importer{Profile: profile, DAG: to, Report: report}.Add(ctx,
			entries.Name(), entries.Node())
		if err != nil {
			return cid.Undef, err
		}
		return root.Cid(), nil
	}
}

func defaultBuilder(params clusterapi.AddParams) builder {
	return func(ctx context.Context, content files.Directory, to blockSink,
		report func(clusterapi.AddedOutput)) (cid.Cid, error) {
		added, ended := make(chan clusterapi.AddedOutput, 256), make(chan struct{})
		var collector sync.WaitGroup
		collector.Go(func() { forwardReports(added, ended, report) })
		root, err := adder.New(to, params, added).FromFiles(ctx, content)
		close(ended)
		collector.Wait()
		return root.Cid, err
	}
}

// forwardReports calls report for each output of an adder. The adder does not always close the
// channel "added", so forwardReports also returns when "ended" is closed and no output is left.
func forwardReports(added <-chan clusterapi.AddedOutput, ended <-chan struct{},
	report func(clusterapi.AddedOutput)) {
	for {
		select {
		case entry, open := <-added:
			if !open {
				return
			}
			report(entry)
		case <-ended:
			if len(added) == 0 {
				return
			}
		}
	}
}

// blockSink passes the blocks of an adder to a function.
type blockSink struct {
	adder.BaseDAGService
	take func(ipld.Node) error
}

// Add implements ipld.DAGService.
func (s blockSink) Add(ctx context.Context, node ipld.Node) error {
	return cmp.Or(ctx.Err(), s.take(node))
}

// AddMany implements ipld.DAGService.
func (s blockSink) AddMany(ctx context.Context, nodes []ipld.Node) error {
	for _, node := range nodes {
		if err := s.Add(ctx, node); err != nil {
			return err
		}
	}
	return nil
}

// Finalize implements adder.ClusterDAGService.
func (blockSink) Finalize(_ context.Context, root clusterapi.Cid) (clusterapi.Cid, error) {
	return root, nil
}

// Allocations implements adder.ClusterDAGService.
func (blockSink) Allocations() []peer.ID { return nil }

// Close implements adder.ClusterDAGService.
func (blockSink) Close() error { return nil }
