package client

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"net/url"
	"slices"
	"strings"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/api"
)

// pinRoute returns the request for a CID, or for an IPFS path such as /ipfs/CID/a/b.
func pinRoute(method, name string) *request {
	if !strings.HasPrefix(name, "/") {
		return route(method+" /pins/{}", name)
	}
	segments := strings.Split(name[1:], "/")
	return route(method+" /pins"+strings.Repeat("/{}", len(segments)), segments...)
}

// Pin pins a CID or an IPFS path. It returns when the pin is committed. [Client.Status] reports
// each peer's progress.
func (c *Client) Pin(ctx context.Context, name string, options url.Values) (clusterapi.Pin, error) {
	return call[clusterapi.Pin](ctx, c, pinRoute("POST", name).params(options))
}

// Amend is like Pin for a CID, but the caller's existing claim keeps the options that are left out.
// The mode is not kept. The option reset lists the options to clear, with commas.
func (c *Client) Amend(ctx context.Context, cid string,
	options url.Values) (clusterapi.Pin, error) {
	return call[clusterapi.Pin](ctx, c, route("POST /pins/{}/claims/own", cid).params(options))
}

// Unpin removes the caller's claim on a CID or an IPFS path. If there is none, it removes the
// claims of the caller's pinning requests; see also [Client.UnpinOwn].
func (c *Client) Unpin(ctx context.Context, name string) (clusterapi.Pin, error) {
	return call[clusterapi.Pin](ctx, c, pinRoute("DELETE", name))
}

// UnpinAllOwners removes the claims of all accounts and pinning requests on a CID or an IPFS path.
// Only administrators may call it. The claims of names, objects and mirrors stay.
func (c *Client) UnpinAllOwners(ctx context.Context, name string) (clusterapi.Pin, error) {
	return call[clusterapi.Pin](ctx, c, pinRoute("DELETE", name).flag("all-owners", true))
}

// UnpinOwn removes the caller's claim on a CID, and never another one. It is safe to repeat, and
// fails with the status 404 if there is no such claim.
func (c *Client) UnpinOwn(ctx context.Context, cid string) (clusterapi.Pin, error) {
	return call[clusterapi.Pin](ctx, c, route("DELETE /pins/{}/claims/own", cid))
}

// Allocation returns one pin of the pinset.
func (c *Client) Allocation(ctx context.Context, cid string) (clusterapi.Pin, error) {
	return call[clusterapi.Pin](ctx, c, route("GET /allocations/{}", cid))
}

// Claims returns the claims on a CID. Administrators see all, and others their own.
func (c *Client) Claims(ctx context.Context, cid string) ([]api.Claim, error) {
	return call[[]api.Claim](ctx, c, route("GET /pins/{}/claims", cid))
}

// Selection selects pins by name and metadata. The zero value selects all.
type Selection struct {
	NamePrefix string
	Meta       map[string]string // required metadata; an empty value matches any
}

func (s Selection) request(pattern string) *request {
	r := route(pattern).param("name-prefix", s.NamePrefix)
	for key, value := range s.Meta {
		r.query.Set("meta-"+key, value)
	}
	return r
}

// Allocations calls f for each selected pin.
func (c *Client) Allocations(ctx context.Context, s Selection, f func(clusterapi.Pin) error) error {
	return stream(ctx, c, s.request("GET /allocations"), f)
}

// Bulk sends pin changes, one JSON object per line. It calls f for each result while it is still
// sending.
func (c *Client) Bulk(ctx context.Context, changes io.Reader, f func(BulkResult) error) error {
	return stream(ctx, c, bulkRoute(changes), f)
}

// BulkAllOwners is like Bulk, but its unpins have the effect of [Client.UnpinAllOwners].
func (c *Client) BulkAllOwners(ctx context.Context, changes io.Reader,
	f func(BulkResult) error) error {
	return stream(ctx, c, bulkRoute(changes).flag("all-owners", true), f)
}

func bulkRoute(changes io.Reader) *request {
	r := route("POST /pins").withBody(changes)
	r.header.Set("Content-Type", "application/x-ndjson")
	return r
}

// Status is the status of a pin on one peer, as IPFS Cluster names it. The constants below are only
// a subset.
type Status string

// Some of the statuses.
const (
	Pinned       Status = "pinned"
	Unpinned     Status = "unpinned"
	Remote       Status = "remote"  // held by other peers
	Sharded      Status = "sharded" // its parts are held by other peers
	ClusterError Status = "cluster_error"
)

// Failed reports whether the status is an error.
func (s Status) Failed() bool { return strings.HasSuffix(string(s), "error") }

// PeerStatus is the status of a pin on one peer, with details.
type PeerStatus struct {
	Name     string       `json:"peername"`
	Status   Status       `json:"status"`
	Since    time.Time    `json:"timestamp"`
	Error    string       `json:"error"`
	Tries    int          `json:"attempt_count"`
	Progress api.Progress `json:"progress"` // while the peer fetches the pin
}

// PinStatus is the status of a pin on all peers. It decodes only some of the fields, because the
// addresses of the peers are slow to parse. Marshaling it preserves all fields.
type PinStatus struct {
	Cid   string                `json:"cid"`
	Name  string                `json:"name"`
	Peers map[string]PeerStatus `json:"peer_map"` // by ID
	// Holders has the IDs of the peers that the pin is assigned to; empty: all.
	Holders []string `json:"allocations"`
	// Minimum is the pin's minimum number of copies. It is 0 unless the pin has too few holders.
	Minimum int `json:"minimum"`

	raw []byte
}

// MarshalJSON implements json.Marshaler.
func (s PinStatus) MarshalJSON() ([]byte, error) { return s.raw, nil }

// UnmarshalJSON implements json.Unmarshaler.
func (s *PinStatus) UnmarshalJSON(raw []byte) error {
	type fields PinStatus
	s.raw = bytes.Clone(raw)
	return json.Unmarshal(raw, (*fields)(s))
}

// Status returns the status of a CID, which need not be pinned.
func (c *Client) Status(ctx context.Context, cid string) (PinStatus, error) {
	return call[PinStatus](ctx, c, route("GET /pins/{}", cid))
}

// statusBatch is the number of CIDs in one request, because the length of a URL is limited.
const statusBatch = 100

// Statuses calls f for the status of each CID, in any order.
func (c *Client) Statuses(ctx context.Context, cids []string, f func(PinStatus) error) error {
	for batch := range slices.Chunk(cids, statusBatch) {
		r := route("GET /pins").params(url.Values{"cids": {strings.Join(batch, ",")}})
		if err := stream(ctx, c, r, f); err != nil {
			return err
		}
	}
	return nil
}

// StatusOptions configure StatusAll.
type StatusOptions struct {
	Selection
	Filter string // statuses by name, separated by commas; empty: all
	Stale  bool   // use the peer's own state, which needs no leader
	// AllPeers includes the peers that do not match the filter.
	AllPeers bool
}

// StatusAll calls f for the status of each selected pin.
func (c *Client) StatusAll(ctx context.Context, o StatusOptions, f func(PinStatus) error) error {
	r := o.request("GET /pins").param("filter", o.Filter).flag("all-peers", o.AllPeers)
	if o.Stale {
		r.param("consistency", "stale")
	}
	return stream(ctx, c, r, f)
}

// Recover retries a failed pin.
func (c *Client) Recover(ctx context.Context, cid string) (PinStatus, error) {
	return call[PinStatus](ctx, c, route("POST /pins/{}/recover", cid))
}

// RecoverAll retries all failed pins, and calls f for the status of each.
func (c *Client) RecoverAll(ctx context.Context, f func(PinStatus) error) error {
	return stream(ctx, c, route("POST /pins/recover"), f)
}
