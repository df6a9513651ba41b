package rest

import (
	"context"
	"net/http"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus/pinmerge"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/peer/ipfs/carfile"
	"github.com/underlay/underlay/peer/pins"
	"github.com/underlay/underlay/peer/pins/holdings"
	"github.com/underlay/underlay/peer/pins/pinstatus"
)

// Cluster is the cluster peer, with the types of IPFS Cluster. peer.API implements it, mostly by
// embedding the parts that own and document the methods; tests use a fake. Methods that take a
// function call it for each item, and stop when it fails.
type Cluster interface {
	ID(ctx context.Context) clusterapi.ID
	Version() string
	Now() time.Time
	Alerts() []clusterapi.Alert
	BandwidthByProtocol() clusterapi.BandwidthByProtocol
	LatestMetrics(ctx context.Context, name string) []clusterapi.Metric
	MetricNames(ctx context.Context) []string

	Members(ctx context.Context) ([]peer.ID, error)
	Peers(ctx context.Context, f func(clusterapi.ID) error) error
	PeerAdd(ctx context.Context, pid peer.ID) (*clusterapi.ID, error)
	PeerRemove(ctx context.Context, pid peer.ID, force bool) error
	RotateSecret(ctx context.Context, secret []byte) (_ []byte, late []string, err error)

	pins.Scanner
	PinGet(ctx context.Context, c clusterapi.Cid) (clusterapi.Pin, error)
	Claims(ctx context.Context, c clusterapi.Cid) ([]pinset.Claim, error)
	Pin(ctx context.Context, c clusterapi.Cid, o clusterapi.PinOptions) (clusterapi.Pin, error)
	Amend(ctx context.Context, c clusterapi.Cid, given clusterapi.PinOptions,
		reset pinmerge.Reset) (clusterapi.Pin, error)
	Unpin(ctx context.Context, c clusterapi.Cid) (clusterapi.Pin, error)
	UnpinOwn(ctx context.Context, c clusterapi.Cid) (clusterapi.Pin, error)
	PinPath(ctx context.Context, w pins.Write, path string, o clusterapi.PinOptions) (clusterapi.Pin,
		error)
	UnpinPath(ctx context.Context, path string) (clusterapi.Pin, error)
	ChangePins(ctx context.Context, changes []pins.Change) []error

	Place(ctx context.Context, o clusterapi.PinOptions) ([]peer.ID, error)
	BeginUpload(context.Context, pins.WriteOptions) (context.Context, pins.Write, ipld.DAGService)
	Whole(ctx context.Context, w pins.Write, c clusterapi.Cid) (bool, error)
	UnheldPins(ctx context.Context) ([]cid.Cid, error)
	StoredLinks(ctx context.Context, c cid.Cid) ([]cid.Cid, error)
	Supply(ctx context.Context, root cid.Cid, from *carfile.Orphans) (bool, error)
	PinUploaded(ctx context.Context, w pins.Write, c clusterapi.Cid, o clusterapi.PinOptions,
		holders []peer.ID) (
		await func(context.Context) error, err error)
	PinChanged(ctx context.Context, w pins.Write, c, base clusterapi.Cid, o clusterapi.PinOptions) (
		await func(context.Context) error, err error)

	Status(ctx context.Context, c clusterapi.Cid) (pinstatus.Status, error)
	StatusLocal(ctx context.Context, c clusterapi.Cid) clusterapi.PinInfo
	StatusAmong(ctx context.Context, among holdings.Candidates, filter clusterapi.TrackerStatus,
		f func(pinstatus.Status) error) error
	StatusOf(ctx context.Context, pins []clusterapi.Pin, filter clusterapi.TrackerStatus) (
		[]*pinstatus.Status, error)
	StatusAllLocal(ctx context.Context, filter clusterapi.TrackerStatus,
		f func(clusterapi.PinInfo) error) error

	Recover(ctx context.Context, c clusterapi.Cid) (clusterapi.GlobalPinInfo, error)
	RecoverLocal(ctx context.Context, c clusterapi.Cid) (clusterapi.PinInfo, error)
	RecoverAll(ctx context.Context, f func(clusterapi.GlobalPinInfo) error) error
	RecoverAllLocal(ctx context.Context, f func(clusterapi.PinInfo) error) error
	Rebalance(ctx context.Context, dry bool, each func(api.Move) error) error
	RepoGC(ctx context.Context) (clusterapi.GlobalRepoGC, error)
	RepoGCLocal(ctx context.Context) (clusterapi.RepoGC, error)
}

// LeaderSelector lets an operator choose the leader. lead.Selector implements it.
type LeaderSelector interface {
	Choose(ctx context.Context, id peer.ID) error
	Release(ctx context.Context) error
}

func (h *handlers) chooseLeader(r *http.Request) error {
	id, err := peerInPath(r)
	if err != nil {
		return err
	}
	return h.LeaderSelector.Choose(r.Context(), id)
}

func (h *handlers) releaseLeader(r *http.Request) error {
	return h.LeaderSelector.Release(r.Context())
}

// Upgrader finishes the cluster's upgrade. peer.Peer implements it.
type Upgrader interface {
	FinishUpgrade(ctx context.Context) (api.Upgrade, error)
}

func (h *handlers) finishUpgrade(r *http.Request) (any, error) {
	return h.Upgrader.FinishUpgrade(r.Context())
}
