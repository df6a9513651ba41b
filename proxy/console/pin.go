package console

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"net/http"
	"slices"
	"time"

	"github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/libp2p/go-libp2p/core/peer"

	wire "github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/internal/human"
	"github.com/underlay/underlay/internal/marks"
	"github.com/underlay/underlay/internal/pinstatus"
	"github.com/underlay/underlay/proxy/access"
)

// pinData is the input of the template for one pin.
type pinData struct {
	CID, Path, Name, Link                  string
	Done                                   notice
	Stale                                  bool // without a leader, the page may be out of date
	State                                  pinState
	Mode, Replication, Size, Expires, From string
	Owner                                  string
	Created, CreatedAt                     string
	Preview                                preview
	Names                                  []place // that have it as a version
	Holders, Origins                       []string
	Metadata                               []metaItem
	Peers                                  []pinPeer

	CanPin, CanAdd bool
	Whole          bool // false for one of several pins that share their content
	Stuck          bool // no peer has the complete content
	Change         pinChange
	Fault          string // of the last action
}

// Replaceable reports whether the user can upload a new version.
func (d pinData) Replaceable() bool {
	return d.CanAdd && d.Whole && !d.Stuck && d.Mode == "recursive" && len(d.Names) == 0
}

// Title returns the heading of the page.
func (d pinData) Title() string { return cmp.Or(d.Name, "Unnamed") }

type metaItem struct{ Key, Value string }

// pinPeer is the state of the pin on one peer.
type pinPeer struct {
	ID, Name string
	state
	fetched                          uint64 // bytes
	Since, Attempts, Progress, Error string
	Percent                          int // of the content that the peer has fetched; 0: unknown
}

// pinPage shows one pin.
func (c *Console) pinPage(w http.ResponseWriter, r *http.Request) error {
	return c.showPin(w, r, http.StatusOK, nil, nil)
}

// showPin shows the pin of the request. After a failed action, it shows the error and the user's
// input.
func (c *Console) showPin(w http.ResponseWriter, r *http.Request, status int, input *pinChange,
	failed error) error {
	ctx, o, err := c.reading(r.Context())
	if err != nil {
		return err
	}
	pin, revision, err := c.pinOf(ctx, r)
	if err != nil {
		return err
	}
	r = r.WithContext(ctx)
	if p, err := pathParam(r, "/"); err != nil {
		return err
	} else if p != "/" {
		pl := c.pinPlace(nameOr(pin.Name, pin.Cid), pin.Cid.String())
		return c.showItem(w, r, status, pl, p, formData{})
	}
	ctx, cancel := context.WithTimeout(ctx, statusTimeout)
	defer cancel()
	found, err := c.o.Pins.StatusOf(ctx, []api.Pin{pin}, api.TrackerStatusUndefined)
	if err != nil {
		return err
	}
	d := newPinData(pin, *found[0], o.At)
	d.Done, d.Stale = noticeOf(r), consensus.IsStale(ctx)
	d.CanPin, d.CanAdd = can(r, d.Path, access.Pin), can(r, d.Path+"/replace", access.Add|access.Pin)
	d.Owner = c.ownersOf(r.Context(), pin.Cid)
	if err := c.describe(r, &d, pin); err != nil {
		return err
	}
	d.Change = changeOf(pin, revision, d.Peers, copiesOptions(o))
	if input != nil {
		d.Change.restore(input)
	}
	if failed != nil {
		c.logFailure(r, failed)
		d.Fault = failureText(failed)
	}
	return c.show(w, r, status, "pin", marks.Show(d.Title()), d)
}

// describe adds the size, links and preview of the content. Live updates of the page omit the
// preview and the names.
func (c *Console) describe(r *http.Request, d *pinData, pin api.Pin) (err error) {
	about := c.look(r.Context(), d.CID)[d.CID]
	for i := range d.Peers {
		d.Peers[i].Percent = percent(d.Peers[i].fetched, about.Bytes)
	}
	if d.Size = sizeOf(about); r.Header.Get("HX-Request") != "" {
		return nil
	}
	d.Link, _ = c.o.Gateway.links(r, d.CID, pin.Name, isFolder(about.Kind))
	if at := (located{entry{Hash: d.CID}, c.pinPlace(d.Title(), d.CID), "/"}); !d.Stuck {
		ctx, cancel := context.WithTimeout(r.Context(), scanTimeout) // the state matters more
		defer cancel()
		d.Preview = c.previewOf(r.WithContext(ctx), at, c.rows(r, at)[0])
	}
	d.Names, err = c.namesOf(r, pin.Cid)
	return err
}

// namesOf returns the names that have a CID as a version.
func (c *Console) namesOf(r *http.Request, pinned api.Cid) (found []place, err error) {
	all, err := c.o.Names.List(r.Context())
	for _, n := range all {
		if slices.ContainsFunc(n.Versions, func(v wire.Version) bool {
			return v.Cid == pinned.String()
		}) {
			found = append(found, c.namePlace(n))
		}
	}
	return found, err
}

// percent returns how much of a transfer is done. It is 1 to 99 once the transfer has begun.
func percent(part, whole uint64) int {
	if part == 0 || whole == 0 {
		return 0
	}
	return int(max(1, min(99, part*100/whole)))
}

// pinOf returns the pin in the path of the request.
func (c *Console) pinOf(ctx context.Context, r *http.Request) (api.Pin, uint64, error) {
	named, err := api.DecodeCid(r.PathValue("cid"))
	if err != nil {
		return api.Pin{}, 0, badRequest("%q is not a CID", r.PathValue("cid"))
	}
	return c.findPin(ctx, named)
}

func newPinData(pin api.Pin, s pinstatus.Status, now time.Time) pinData {
	summary := s.Summary()
	d := pinData{
		CID: pin.Cid.String(), Path: pinPath(pin.Cid), Name: pin.Name, State: pinStateOf(summary),
		Mode:        pin.Mode.String(),
		Replication: replication(pin.ReplicationFactorMin, pin.ReplicationFactorMax),
		Created:     human.Ago(pin.Timestamp, now), Whole: pin.Type == api.DataType,
	}
	d.Stuck = !summary.Sharded && summary.Held() == 0
	if !pin.Timestamp.IsZero() {
		d.CreatedAt = pin.Timestamp.UTC().Format(time.DateTime + " UTC")
	}
	if !pin.ExpireAt.IsZero() {
		d.Expires = pin.ExpireAt.UTC().Format(time.DateTime+" UTC") + " (" +
			human.Within(pin.ExpireAt, now) + ")"
	}
	if pin.PinUpdate.Defined() {
		d.From = pin.PinUpdate.String()
	}
	for _, id := range pin.Allocations {
		d.Holders = append(d.Holders, peerLabel(s, id))
	}
	slices.Sort(d.Holders)
	for _, origin := range pin.Origins {
		d.Origins = append(d.Origins, origin.String())
	}
	for _, key := range slices.Sorted(maps.Keys(pin.Metadata)) {
		d.Metadata = append(d.Metadata, metaItem{key, pin.Metadata[key]})
	}
	for id, p := range s.PeerMap {
		d.Peers = append(d.Peers, newPinPeer(id, p, s.Progress[id], now))
	}
	slices.SortFunc(d.Peers, func(a, b pinPeer) int {
		return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.ID, b.ID))
	})
	return d
}

// peerLabel returns the name of a peer in a status, or its ID.
func peerLabel(s pinstatus.Status, id peer.ID) string {
	return cmp.Or(s.PeerMap[id.String()].PeerName, id.String())
}

func newPinPeer(id string, p api.PinInfoShort, fetched pinstatus.Progress, now time.Time) pinPeer {
	shown := pinPeer{ID: id, Name: cmp.Or(p.PeerName, id), state: stateOf(p.Status), Error: p.Error}
	if p.Status != api.TrackerStatusRemote && p.Status != api.TrackerStatusClusterError {
		shown.Since = human.Ago(p.TS, now)
	}
	if p.AttemptCount > 0 {
		shown.Attempts = count(uint64(p.AttemptCount)) // never negative
	}
	if p.Status == api.TrackerStatusPinning {
		shown.fetched = fetched.Bytes
		shown.Progress = human.Plural(fetched.Nodes, "block") + ", " + human.Size(fetched.Bytes)
	}
	return shown
}

// failureText explains why an action has changed nothing.
func failureText(err error) string {
	if errors.Is(err, consensus.ErrConflict) {
		return "Another user has changed this pin since you opened the page, so your change was not " +
			"saved. Check the current values, and save again."
	}
	return "Nothing was changed: " + err.Error() + "."
}
