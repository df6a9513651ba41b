package console

import (
	"cmp"
	"context"
	"slices"

	"github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/internal/human"
	"github.com/underlay/underlay/proxy/pinquery"
)

// fetchingShown is how many copies in progress the overview shows.
const fetchingShown = 5

// fetching is a pin that some peers are fetching.
type fetching struct {
	Path, Name string
	Peers      []fetcher
}

// fetcher is the progress of one peer.
type fetcher struct{ Name, Progress string }

// fetching returns some of the pins that peers are fetching or will fetch next. It ignores errors,
// because the overview shows the total number in any case.
func (c *call) fetching() (list []fetching) {
	ctx, cancel := context.WithTimeout(consensus.WithStale(c.ctx), statusTimeout)
	defer cancel()
	var pins []api.Pin
	for _, filter := range []api.TrackerStatus{api.TrackerStatusPinning,
		api.TrackerStatusPinQueued} {
		q := pinquery.Query{Limit: fetchingShown - len(pins), Keep: func(p api.Pin) bool {
			return !slices.Contains(cidsOf(pins), p.Cid)
		}}
		if from := c.source(filter, &q, new([]string)); q.Limit > 0 {
			more, _, _ := pinquery.Collect(ctx, from, q)
			pins = append(pins, more...)
		}
	}
	found, err := c.o.Pins.StatusOf(ctx, pins, api.TrackerStatusPinning|api.TrackerStatusPinQueued)
	if err != nil {
		return nil
	}
	for i, pin := range pins {
		f := fetching{Path: pinPath(pin.Cid), Name: cmp.Or(pin.Name, pin.Cid.String())}
		if found[i] == nil {
			continue
		}
		for _, p := range c.cluster.Peers {
			switch found[i].PeerMap[p.ID].Status {
			case api.TrackerStatusPinning:
				f.Peers = append(f.Peers, fetcher{p.Label(), human.Size(found[i].Progress[p.ID].Bytes)})
			case api.TrackerStatusPinQueued:
				f.Peers = append(f.Peers, fetcher{p.Label(), "waiting"})
			}
		}
		if len(f.Peers) > 0 {
			list = append(list, f)
		}
	}
	return list
}
