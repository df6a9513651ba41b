package commands

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"strings"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/cli"
	"github.com/underlay/underlay/client"
	"github.com/underlay/underlay/internal/human"
	"github.com/underlay/underlay/peer/pins/pinstatus"
)

// summarize combines the statuses of a pin on all peers.
func summarize(info client.PinStatus) pinstatus.Summary {
	members := make([]pinstatus.Holder, 0, len(info.Peers))
	for id, p := range info.Peers {
		members = append(members,
			pinstatus.Holder{ID: id, Status: clusterapi.TrackerStatusFromString(string(p.Status))})
	}
	return pinstatus.Summarize(info.Holders, info.Minimum, members)
}

// isUnpinned reports whether no reachable peer knows the pin.
func isUnpinned(info client.PinStatus) bool {
	for _, p := range info.Peers {
		if p.Status != client.Unpinned && p.Status != client.ClusterError {
			return false
		}
	}
	return true
}

// awaitHolders returns when the pins have all their holders. Errors do not end the wait, because
// the peers retry forever.
func awaitHolders(ctx context.Context, s *cli.Session, cids []string) error {
	return awaitCopies(ctx, s, cids, math.MaxInt)
}

// awaitSecondCopy returns when the pins survive the loss of a disk, or have their only copy. It
// prints no result.
func awaitSecondCopy(ctx context.Context, s *cli.Session, cids []string) error {
	quiet := *s
	quiet.JSON = false
	return awaitCopies(ctx, &quiet, cids, 2)
}

// awaitCopies returns when each pin has all its holders, or enough of them.
func awaitCopies(ctx context.Context, s *cli.Session, cids []string, enough int) error {
	return await(ctx, s, "pinning", cids, func(info client.PinStatus) (have, want int, err error) {
		if isUnpinned(info) {
			return 0, 0, fmt.Errorf("%s: %w: the pin has been removed", info.Cid, cli.ErrNotFound)
		}
		sum := summarize(info)
		return sum.Held(), min(sum.Wanted(), enough), nil
	})
}

// awaitUnpinned returns when every peer reports that it no longer pins the CIDs.
func awaitUnpinned(ctx context.Context, s *cli.Session, cids []string) error {
	removed := make(map[string]bool)
	for _, c := range cids {
		removed[c] = true
	}
	return await(ctx, s, "unpinning", cids, func(info client.PinStatus) (have, want int, err error) {
		if !removed[info.Cid] { // ignore a remaining pin of the same content under its other CID version
			return 0, 0, nil
		}
		for _, p := range info.Peers {
			want++
			if p.Status == client.Unpinned || p.Status == client.Remote {
				have++
			}
		}
		return have, want, nil
	})
}

// await polls the status of the pins until each has reached its goal. For one pin, the callback
// measure returns how many peers have reached the goal, and how many must reach it.
func await(ctx context.Context, s *cli.Session, what string, cids []string,
	measure func(client.PinStatus) (have, want int, err error)) error {
	slices.Sort(cids)
	left := slices.Compact(cids)
	total := len(left)
	return poll(ctx, func(r *pollResult) error {
		have, want := 0, 0
		err := s.API.Statuses(ctx, left, func(info client.PinStatus) error {
			h, w, err := measure(info)
			if err != nil {
				return err
			}
			have += h
			want += w
			switch {
			case h < w:
				r.add(info)
			case s.JSON:
				return s.PrintJSON(info)
			}
			return nil
		})
		unit := "peer"
		left = r.unfinished
		if total > 1 {
			have = total - len(left)
			want = total
			unit = "pin"
		}
		if len(left) > 0 {
			s.Progress.Show(what, uint64(have), uint64(want),
				fmt.Sprintf("%d of %s%s", have, human.Plural(want, unit), r.fetchedText()))
		}
		return err
	})
}

// awaitNoneFailed returns when all peers have finished their pins and unpins without an error.
func awaitNoneFailed(ctx context.Context, s *cli.Session) error {
	unfinished := client.StatusOptions{AllPeers: true,
		Filter: "error,queued,pinning,unpinning,unexpectedly_unpinned"}
	most := 0
	return poll(ctx, func(r *pollResult) error {
		err := s.API.StatusAll(ctx, unfinished, func(info client.PinStatus) error {
			r.add(info)
			return nil
		})
		if left := len(r.unfinished); left > 0 {
			most = max(most, left)
			s.Progress.Show("recovering", uint64(most-left), uint64(most),
				human.Plural(left, "pin")+" left"+r.fetchedText())
		}
		return err
	})
}

// pollResult holds the unfinished pins found by one poll.
type pollResult struct {
	unfinished   []string
	last         client.PinStatus
	api.Progress // the fetch progress, summed over all peers
}

func (r *pollResult) add(info client.PinStatus) {
	r.unfinished = append(r.unfinished, info.Cid)
	r.last = info
	for _, p := range info.Peers {
		r.Nodes += p.Progress.Nodes
		r.Bytes += p.Progress.Bytes
	}
}

// poll calls check with growing pauses, until it finds no unfinished pin.
func poll(ctx context.Context, check func(*pollResult) error) error {
	var lastResult pollResult // the result of the last successful poll
	err := cli.Follow(ctx, cli.SlowPoll, func() (bool, error) {
		var r pollResult
		err := check(&r)
		if err == nil {
			lastResult = r
		}
		return len(r.unfinished) == 0, err
	})
	if err != nil && ctx.Err() != nil {
		return cli.WaitError(context.Cause(ctx), lastResult.String())
	}
	return err
}

// fetchedText returns the end of a progress line, with the amount fetched. It is empty before the
// first block arrives.
func (r *pollResult) fetchedText() string {
	if r.Nodes == 0 {
		return ""
	}
	return fmt.Sprintf(", fetched %s, %s", human.Size(r.Bytes), human.Plural(r.Nodes, "node"))
}

// String describes one of the unfinished pins, and counts the others.
func (r *pollResult) String() string {
	info := r.last
	if info.Cid == "" {
		return "the progress is unknown"
	}
	text := fmt.Sprintf("%s: %s", info.Cid, summarize(info))
	var missing []string
	for id, p := range info.Peers {
		if p.Status != client.Pinned && p.Status != client.Remote {
			missing = append(missing, peerLabel(id, p)+" "+statusText(p))
		}
	}
	slices.Sort(missing)
	if len(missing) > 0 {
		text += " (" + strings.Join(missing, ", ") + ")"
	}
	if others := len(r.unfinished) - 1; others > 0 {
		text += fmt.Sprintf(", and %s more", human.Plural(others, "pin"))
	}
	return text
}

// peerLabel returns a peer's name, or its ID if it has none.
func peerLabel(id string, p client.PeerStatus) string { return cli.Printable(cmp.Or(p.Name, id)) }

// statusText returns the status of a pin on a peer, with its error.
func statusText(p client.PeerStatus) string {
	if p.Error != "" {
		return string(p.Status) + ": " + cli.Printable(cli.ShortenDialError(p.Error))
	}
	return string(p.Status)
}
