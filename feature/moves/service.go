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
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/feature/moves/pinlist"
	"github.com/underlay/underlay/internal/httperr"
	"github.com/underlay/underlay/internal/human"
	"github.com/underlay/underlay/internal/parse"
)

// servicePage is a response of a pinning service to GET /pins, latest first.
type servicePage struct {
	Count   *int             `json:"Count"`
	Results []serviceRequest `json:"Results"`
}

type serviceRequest struct {
	RequestID string      `json:"RequestID"`
	Status    string      `json:"Status"`
	Created   serviceTime `json:"Created"`
	Delegates []string    `json:"Delegates"`
	Pin       struct {
		Cid  string                     `json:"Cid"`
		Name string                     `json:"Name"`
		Meta map[string]json.RawMessage `json:"Meta"`
	} `json:"Pin"`
}

// serviceTime is a time that may have no time zone.
type serviceTime struct{ time.Time }

// UnmarshalJSON implements json.Unmarshaler.
func (t *serviceTime) UnmarshalJSON(raw []byte) error {
	var text string
	if err := json.Unmarshal(raw, &text); err != nil {
		return err
	}
	if text == "" {
		return nil
	}
	parsed, err := human.ParseTime(text)
	if err != nil {
		return fmt.Errorf("created: %q %w", text, err)
	}
	t.Time = parsed
	return nil
}

// readService reads the pins of a pinning service, and connects to their delegates.
func (r *run) readService(ctx context.Context) error {
	source, limit := &webSource{run: r}, 1000
	nextPage := func(before time.Time) (servicePage, error) {
		for {
			page, err := source.getPage(ctx, before, limit)
			if httperr.Status(err) != http.StatusBadRequest || limit == 10 {
				return page, err
			}
			// Retry with smaller pages, because some services reject the specification's limit of 1000.
			limit /= 10
		}
	}
	delegates := make(map[string]bool)
	unseen, err := eachRequest(nextPage, func(s serviceRequest) error {
		for _, addr := range s.Delegates {
			if !delegates[addr] && parse.CheckIDLength(addr) == nil {
				delegates[addr] = true
				// An unusable address is skipped silently, because services also list their private addresses.
				_ = r.addNode(ctx, addr)
			}
		}
		return r.adoptRequest(ctx, s)
	})
	if err != nil || unseen <= 0 {
		return err
	}
	return r.report(ctx, fmt.Sprintf("%d pins", unseen), "", errors.New("the service counts them, "+
		"but no page has them; adopt the list that its website offers"))
}

// adoptRequest pins the content of a pinning request. A dry run reports a problem if neither the
// service nor this peer has the content yet.
func (r *run) adoptRequest(ctx context.Context, s serviceRequest) error {
	c, err := pinlist.Entry{Cid: s.Pin.Cid}.Root()
	if err != nil {
		return r.report(ctx, "request "+s.RequestID, s.Pin.Name, err)
	}
	e := pinlist.Entry{PinOptions: clusterapi.PinOptions{Name: s.Pin.Name}, Timestamp: s.Created.Time}
	e.AddMetadata(s.Pin.Meta)
	pin := pinOf(c, e)
	if r.dry && s.Status != "pinned" && r.checkComplete(ctx, pin) != nil {
		unpinned := missingError{fmt.Errorf("its status at the service is %s", s.Status)}
		if err := r.report(ctx, s.Pin.Cid, e.Name, unpinned); err != nil {
			return err
		}
	}
	return r.pinRemote(ctx, pin)
}

// pageBytes is the maximum size of a pinning service's response with one page of requests.
const pageBytes = 128 << 20

// getPage reads one page of a service's requests. It asks for all statuses, because the default is
// only "pinned".
func (s *webSource) getPage(ctx context.Context, before time.Time,
	limit int) (page servicePage, err error) {
	query := fmt.Sprintf("limit=%d&status=queued,pinning,pinned,failed", limit)
	if !before.IsZero() {
		query += "&before=" + url.QueryEscape(before.UTC().Format(time.RFC3339Nano))
	}
	err = s.readAPI(ctx, "/pins", query, func(body io.Reader) error {
		var raw json.RawMessage
		err := json.NewDecoder(io.LimitReader(body, pageBytes)).Decode(&raw)
		if err := cmp.Or(err, parse.CheckJSONDepth(raw)); err != nil {
			return fmt.Errorf("read the answer of the pinning service: %w", err)
		}
		if err := json.Unmarshal(raw, &page); err != nil {
			return fmt.Errorf("read the answer of the pinning service: %w", err)
		}
		return nil
	})
	if err == nil && page.Count == nil {
		err = fmt.Errorf("%s does not answer like a pinning service; for an IPFS Cluster, add "+
			"--kind cluster", redacted(s.run.request.From))
	}
	return page, err
}

// eachRequest calls f once for each request of a pinning service. The API pages only by time, so
// each page repeats the last timestamp of the previous page. If more requests share a timestamp
// than fit on a page, some are missed. The result unseen counts the missed requests.
func eachRequest(nextPage func(before time.Time) (servicePage, error),
	f func(serviceRequest) error) (unseen int, err error) {
	seen, total := make(map[string]bool), 0
	tick := time.Second // the finest precision seen in the service's times
	var before time.Time
	for {
		page, err := nextPage(before)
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
		total = max(total, *page.Count)
		switch {
		case len(seen) > known:
			before = oldest.Add(tick)
		case oldest.Before(before):
			before = oldest
		default:
			return total - len(seen), nil
		}
	}
}
