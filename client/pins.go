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

// Unpin removes the caller's claim on a CID or an IPFS path. If there is none, it removes the other
// claims that the caller may change, so it is not safe to repeat; see [Client.UnpinOwn].
func (c *Client) Unpin(ctx context.Context, name string) (clusterapi.Pin, error) {
	return call[clusterapi.Pin](ctx, c, pinRoute("DELETE", name))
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
	r := route("POST /pins").withBody(changes)
	r.header.Set("Content-Type", "application/x-ndjson")
	return stream(ctx, c, r, f)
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
