package moves

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/feature/moves/pinlist"
	"github.com/underlay/underlay/internal/httperr"
	"github.com/underlay/underlay/internal/human"
)

// ask sends a request to the API of the source.
func (r *run) ask(ctx context.Context, path string) (io.ReadCloser, error) {
	base := strings.TrimSuffix(strings.TrimSuffix(r.request.From, "/"), "/pins")
	return r.get(ctx, base+path, r.request.Token, "application/json")
}

// readCluster reads the pins of an IPFS Cluster. A member that has adopted the repository of an old
// holder is preferred as a new holder.
func (r *run) readCluster(ctx context.Context) error {
	successors, err := r.connectCluster(ctx)
	if err != nil {
		return fmt.Errorf("list the peers of the IPFS Cluster: %w", err)
	}
	body, err := r.ask(ctx, "/allocations?filter=all")
	if err != nil {
		return err
	}
	defer body.Close()
	err = pinlist.Read(body, api.PinOptions{}, func(e pinlist.Entry) error {
		c, err := cid.Decode(e.Cid)
		if err = cmp.Or(e.Err, err); err != nil || e.Shard {
			return r.report(ctx, fmt.Sprintf("pin %d", e.Number), e.Name, err)
		}
		pin := pinOf(c, e)
		for _, old := range e.Allocations {
			if successor := successors[old]; successor != "" {
				pin.Allocations = append(pin.Allocations, successor)
			}
		}
		return r.pinRemote(ctx, pin)
	})
	if errors.Is(err, io.ErrUnexpectedEOF) {
		err = fmt.Errorf("the list of pins was cut off; repeat the move: %w", err)
	}
	return err
}

// connectCluster connects to the nodes of an IPFS Cluster. It maps each old peer to the member that
// has adopted its repository.
func (r *run) connectCluster(ctx context.Context) (map[string]peer.ID, error) {
	earlier, err := r.all(ctx)
	if err != nil {
		return nil, err
	}
	body, err := r.ask(ctx, "/peers")
	if err != nil {
		return nil, err
	}
	defer body.Close()
	successors := make(map[string]peer.ID)
	for peers := json.NewDecoder(body); peers.More(); {
		var old struct {
			ID, Peername string
			IPFS         struct {
				ID        string
				Addresses []string
			}
		}
		if err := peers.Decode(&old); err != nil {
			return nil, err
		}
		for _, m := range earlier {
			if old.IPFS.ID != "" && m.Value.Identity == old.IPFS.ID {
				successors[old.ID], _ = peer.Decode(m.Value.Peer) // this program has written it
			}
		}
		met, why := false, errors.New("it has no TCP address")
		for _, addr := range old.IPFS.Addresses {
			if strings.Contains(addr, "/tcp/") { // a node has dozens of others
				why = r.addNode(ctx, addr)
				met = met || why == nil
			}
		}
		if !met {
			r.note("no blocks come from the node of %s: %v", cmp.Or(old.Peername, old.ID), why)
		}
	}
	return successors, nil
}

// servicePage is a response of a pinning service to GET /pins, latest first.
type servicePage struct {
	Count   *int
	Results []serviceRequest
}

type serviceRequest struct {
	RequestID, Status string
	Created           serviceTime
	Delegates         []string
	Pin               struct {
		Cid, Name string
		Meta      map[string]any
	}
}

// serviceTime is a time that may lack its time zone.
type serviceTime struct{ time.Time }

// UnmarshalJSON implements json.Unmarshaler.
func (t *serviceTime) UnmarshalJSON(raw []byte) (err error) {
	var text string
	if err = json.Unmarshal(raw, &text); err != nil || text == "" {
		return err
	}
	if t.Time, err = human.ParseTime(text); err != nil {
		return fmt.Errorf("created: %q %w", text, err)
	}
	return nil
}

// readService reads the pins of a pinning service, and connects to their delegates.
func (r *run) readService(ctx context.Context) error {
	met, limit := make(map[string]bool), 1000
	unseen, err := eachRequest(func(before time.Time) (page servicePage, err error) {
		for ; ; limit /= 10 { // some services allow less than the specification
			page, err = r.retryPage(ctx, before, limit)
			if httperr.Status(err) != http.StatusBadRequest || limit == 10 {
				return page, err
			}
		}
	}, func(s serviceRequest) error {
		for _, addr := range s.Delegates {
			if !met[addr] {
				met[addr] = true
				_ = r.addNode(ctx, addr) // services name their private addresses too
			}
		}
		c, err := cid.Decode(s.Pin.Cid)
		if err != nil {
			return r.report(ctx, "request "+s.RequestID, s.Pin.Name, err)
		}
		e := pinlist.Entry{PinOptions: api.PinOptions{Name: s.Pin.Name}, Timestamp: s.Created.Time}
		e.AddMetadata(s.Pin.Meta)
		if r.dry && s.Status != "pinned" && r.checkComplete(ctx, pinOf(c, e)) != nil {
			err = missing{fmt.Errorf("its status at the service is %s", s.Status)}
		}
		return cmp.Or(r.report(ctx, s.Pin.Cid, e.Name, err), r.pinRemote(ctx, pinOf(c, e)))
	})
	if err != nil || unseen <= 0 {
		return err
	}
	return r.report(ctx, fmt.Sprintf("%d pins", unseen), "", errors.New("the service counts them, "+
		"but no page has them; adopt the list that its website offers"))
}

// retryPage is askPage, repeated if the response is cut off or comes from a failing proxy.
func (r *run) retryPage(ctx context.Context, before time.Time,
	limit int) (page servicePage, err error) {
	err = r.retry(ctx, func() (err error) {
		page, err = r.askPage(ctx, before, limit)
		if status := httperr.Status(err); status == http.StatusBadGateway ||
			status == http.StatusGatewayTimeout || errors.Is(err, io.ErrUnexpectedEOF) {
			return httperr.With(http.StatusServiceUnavailable, err)
		}
		return err
	})
	return page, err
}

func (r *run) askPage(ctx context.Context, before time.Time,
	limit int) (page servicePage, err error) {
	path := fmt.Sprintf("/pins?limit=%d&status=queued,pinning,pinned,failed", limit)
	if !before.IsZero() {
		path += "&before=" + url.QueryEscape(before.UTC().Format(time.RFC3339Nano))
	}
	body, err := r.ask(ctx, path)
	if err != nil {
		return page, err
	}
	defer body.Close()
	if err = json.NewDecoder(io.LimitReader(body, 128<<20)).Decode(&page); err != nil {
		return page, fmt.Errorf("read the answer of the pinning service: %w", err)
	}
	if page.Count == nil {
		err = fmt.Errorf("%s does not answer like a pinning service", redacted(r.request.From))
	}
	return page, err
}

// eachRequest calls f once for each request of a service. Paging is by time alone, and requests
// with equal timestamps may straddle two pages, so each page repeats the previous page's last
// timestamp. If requests with one timestamp overflow a page, unseen counts the rest.
func eachRequest(ask func(before time.Time) (servicePage, error),
	f func(serviceRequest) error) (unseen int, err error) {
	seen, total := make(map[string]bool), 0
	tick := time.Second // the finest precision seen in the service's times
	for before := (time.Time{}); ; {
		page, err := ask(before)
		if err != nil {
			return 0, err
		}
		known, oldest := len(seen), before
		for _, s := range page.Results {
			if oldest.IsZero() || s.Created.Before(oldest) {
				oldest = s.Created.Time
			}
			for s.Created.Nanosecond()%int(tick) != 0 {
				tick /= 1000
			}
			if id := s.RequestID + " " + s.Pin.Cid; !seen[id] {
				seen[id] = true
				if err := f(s); err != nil {
					return 0, err
				}
			}
		}
		switch total = max(total, *page.Count); {
		case len(seen) > known:
			before = oldest.Add(tick)
		case oldest.Before(before):
			before = oldest
		default:
			return total - len(seen), nil
		}
	}
}
