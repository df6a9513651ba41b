package rest

import (
	"context"
	"time"

	"github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"
	"github.com/libp2p/go-libp2p/core/peer"

	wire "github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/peer/ipfs/carfile"
	"github.com/underlay/underlay/peer/pins"
	"github.com/underlay/underlay/peer/pins/pinstatus"
)

// Cluster is the cluster peer, with the types of IPFS Cluster. peer.API implements it, mostly by
// embedding the parts that own and document the methods; tests use a fake. Methods that take a
// function call it for each item, and stop when it fails.
type Cluster interface {
	ID(ctx context.Context) api.ID
	Version() string
	Now() time.Time
	Alerts() []api.Alert
	BandwidthByProtocol() api.BandwidthByProtocol
	LatestMetrics(ctx context.Context, name string) []api.Metric
	MetricNames(ctx context.Context) []string

	Members(ctx context.Context) ([]peer.ID, error)
	Peers(ctx context.Context, f func(api.ID) error) error
	PeerAdd(ctx context.Context, pid peer.ID) (*api.ID, error)
	PeerRemove(ctx context.Context, pid peer.ID, force bool) error
	RotateSecret(ctx context.Context, secret []byte) (_ []byte, late []string, err error)

	pins.Scanner
	PinGet(ctx context.Context, c api.Cid) (api.Pin, error)
	Claims(ctx context.Context, c api.Cid) ([]pinset.Claim, error)
	Pin(ctx context.Context, c api.Cid, o api.PinOptions) (api.Pin, error)
	Unpin(ctx context.Context, c api.Cid) (api.Pin, error)
	PinPath(ctx context.Context, w pins.Write, path string, o api.PinOptions) (api.Pin, error)
	UnpinPath(ctx context.Context, path string) (api.Pin, error)
	ChangePins(ctx context.Context, changes []pinset.Op) []error

	Place(ctx context.Context, o api.PinOptions) ([]peer.ID, error)
	BeginUpload(context.Context, pins.WriteOptions) (context.Context, pins.Write, ipld.DAGService)
	Whole(ctx context.Context, w pins.Write, c api.Cid) (bool, error)
	Unheld(ctx context.Context) ([]cid.Cid, error)
	StoredLinks(ctx context.Context, c cid.Cid) ([]cid.Cid, error)
	Supply(ctx context.Context, root cid.Cid, from *carfile.Strays) (bool, error)
	PinUploaded(ctx context.Context, w pins.Write, c api.Cid, o api.PinOptions, holders []peer.ID) (
		await func(context.Context) error, err error)
	PinChanged(ctx context.Context, w pins.Write, c, base api.Cid, o api.PinOptions) (
		await func(context.Context) error, err error)

	Status(ctx context.Context, c api.Cid) (pinstatus.Status, error)
	StatusLocal(ctx context.Context, c api.Cid) api.PinInfo
	StatusAll(ctx context.Context, filter api.TrackerStatus, f func(pinstatus.Status) error) error
	StatusOf(ctx context.Context, pins []api.Pin, filter api.TrackerStatus) (
		[]*pinstatus.Status, error)
	StatusAllLocal(ctx context.Context, filter api.TrackerStatus, f func(api.PinInfo) error) error

	Recover(ctx context.Context, c api.Cid) (api.GlobalPinInfo, error)
	RecoverLocal(ctx context.Context, c api.Cid) (api.PinInfo, error)
	RecoverAll(ctx context.Context, f func(api.GlobalPinInfo) error) error
	RecoverAllLocal(ctx context.Context, f func(api.PinInfo) error) error
	Rebalance(ctx context.Context, dry bool, each func(wire.Move) error) error
	RepoGC(ctx context.Context) (api.GlobalRepoGC, error)
	RepoGCLocal(ctx context.Context) (api.RepoGC, error)
}
