package client

import (
	"context"
	"io"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/api"
)

// ID returns the identity of the peer.
func (c *Client) ID(ctx context.Context) (clusterapi.ID, error) {
	return call[clusterapi.ID](ctx, c, route("GET /id"))
}

// Peers calls f for each member. Unreachable members have their Error set.
func (c *Client) Peers(ctx context.Context, f func(clusterapi.ID) error) error {
	return stream(ctx, c, route("GET /peers"), f)
}

// AddPeer readmits a removed peer.
func (c *Client) AddPeer(ctx context.Context, id string) (clusterapi.ID, error) {
	return call[clusterapi.ID](ctx, c, route("POST /peers").withBody(api.PeerRequest{PeerID: id}))
}

// RemovePeer removes a member from the cluster. It returns an [*Error] with status 409 if the
// member may have the last copy of some content. Its code is [api.CodeInProgress] while the last
// holders read their copies.
func (c *Client) RemovePeer(ctx context.Context, id string) error {
	return c.do(ctx, route("DELETE /peers/{}", id))
}

// ForceRemovePeer removes a member from the cluster, even if content is lost with it.
func (c *Client) ForceRemovePeer(ctx context.Context, id string) error {
	return c.do(ctx, route("DELETE /peers/{}", id).flag("force", true))
}

// Health returns nil if the peer takes part in the cluster. If not, it returns an [*Error] with
// status 503 and the reason.
func (c *Client) Health(ctx context.Context) error {
	return c.do(ctx, route("GET /health"))
}

// Consensus returns the consensus state of the peer.
func (c *Client) Consensus(ctx context.Context) (Consensus, error) {
	return call[Consensus](ctx, c, route("GET /health/consensus"))
}

// Alerts returns the alerts of the peer's monitor.
func (c *Client) Alerts(ctx context.Context) ([]clusterapi.Alert, error) {
	return call[[]clusterapi.Alert](ctx, c, route("GET /health/alerts"))
}

// Overview returns the state of all peers.
func (c *Client) Overview(ctx context.Context) (api.Overview, error) {
	return call[api.Overview](ctx, c, route("GET /overview"))
}

// Traffic returns each peer's limits on traffic, and its largest users. It needs the scope admin.
func (c *Client) Traffic(ctx context.Context) (api.Traffic, error) {
	return call[api.Traffic](ctx, c, route("GET /traffic"))
}

// CollectGarbage removes unpinned blocks from all peers, or only the responding one if local.
func (c *Client) CollectGarbage(ctx context.Context, local bool) (clusterapi.GlobalRepoGC, error) {
	return call[clusterapi.GlobalRepoGC](ctx, c, route("POST /ipfs/gc").flag("local", local))
}

// Erase is like CollectGarbage, and also rewrites the local packs that have removed blocks.
func (c *Client) Erase(ctx context.Context, local bool) (api.Erasure, error) {
	return call[api.Erasure](ctx, c, route("POST /ipfs/erase").flag("local", local))
}

// RotateSecret sets a new cluster secret of 64 hexadecimal digits, or a random one if it is empty.
func (c *Client) RotateSecret(ctx context.Context, secret string) (api.NewSecret, error) {
	return call[api.NewSecret](ctx, c, route("POST /secret").withBody(api.NewSecret{Secret: secret}))
}

// Verify checks all blocks of the peer with this ID, and calls f with the progress. With repair it
// also waits until damaged blocks are replaced by copies from other peers.
func (c *Client) Verify(ctx context.Context, peer string, repair bool,
	f func(api.BlockCheck) error) error {
	r := route("POST /ipfs/verify").flag("repair", repair)
	r.header.Set("X-Underlay-Peer", peer)
	return stream(ctx, c, r, f)
}

// Diagnosis returns a peer's diagnostic report, an archive that the caller must check and close.
// It includes a CPU profile of this duration, unless cpu is 0.
func (c *Client) Diagnosis(ctx context.Context, cpu time.Duration) (io.ReadCloser, error) {
	r := route("GET /debug/diag")
	if cpu > 0 {
		r.param("cpu", cpu.String())
	}
	return c.open(ctx, r)
}

// Backup returns a file with the pinset and the shared values. It holds no content; RunBackupJob
// saves that too. The caller must check the file for completeness and close it.
func (c *Client) Backup(ctx context.Context) (io.ReadCloser, error) {
	return c.open(ctx, route("GET /backup"))
}

// ChooseLeader makes a voter the leader, and returns when it leads. Leadership then does not move
// automatically until the next election, or until ReleaseLeader.
func (c *Client) ChooseLeader(ctx context.Context, id string) error {
	return c.do(ctx, route("POST /leader/{}", id))
}

// ReleaseLeader lets leadership move to a better placed voter again.
func (c *Client) ReleaseLeader(ctx context.Context) error {
	return c.do(ctx, route("DELETE /leader"))
}

// FinishUpgrade ends the period in which a rollback to the previous release works. It is
// idempotent, and fails with the status 409 while a member is not upgraded. Overview has the
// progress.
func (c *Client) FinishUpgrade(ctx context.Context) (api.Upgrade, error) {
	return call[api.Upgrade](ctx, c, route("POST /upgrade/finish"))
}
