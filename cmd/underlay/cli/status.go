package cli

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/underlay/underlay/client"
	"github.com/underlay/underlay/internal/human"
)

var errNotPinned = fmt.Errorf("%w: it is not pinned", ErrNotFound)

func statusCommand(g *globals) *cobra.Command {
	return g.reading(&cobra.Command{
		Use:   "status [NAME|CID...]",
		Short: "Show the state of the cluster, or of pins",
		Long: "Show the state of the cluster: its peers, leader, pins and disks, and the log entries " +
			"that each peer has still to apply. With names or CIDs, show these pins on every peer.",
		ValidArgsFunction: g.completing(offerPins),
	}, func(ctx context.Context, s *session, args []string) error {
		if len(args) == 0 {
			return showOverview(ctx, s)
		}
		if err := s.cids(ctx, args); err != nil {
			return err
		}
		for i, cid := range args {
			if i > 0 && !s.json && !s.quiet {
				s.printf("")
			}
			if err := showStatus(ctx, s, cid); err != nil {
				return about(cid, err)
			}
		}
		return nil
	})
}

func showStatus(ctx context.Context, s *session, cid string) error {
	info, err := s.api.Status(ctx, cid)
	if err != nil {
		return err
	}
	if isGone(info) {
		return errNotPinned
	}
	sum := summarize(info)
	switch {
	case s.json:
		return s.object(info)
	case s.quiet:
		s.printf("%s %d/%d", info.Cid, sum.Held(), sum.Wanted())
		return nil
	}
	s.printf("%s %s", info.Cid, cmp.Or(printable(info.Name), "(no name)"))
	s.printf("%s", sum)
	t := s.table("PEER", "STATUS", "SINCE", "TRIES", "ERROR")
	now := time.Now()
	for _, id := range slices.SortedFunc(maps.Keys(info.Peers), byLabel(info)) {
		p := info.Peers[id]
		if err := t.row(peerLabel(id, p), string(p.Status), human.Ago(p.Since, now),
			strconv.Itoa(p.Tries), brief(p.Error)); err != nil {
			return err
		}
	}
	defer showAnnouncements(ctx, s, info.Cid)
	return t.end()
}

// byLabel compares peers by name.
func byLabel(info client.PinStatus) func(a, b string) int {
	return func(a, b string) int {
		return cmp.Or(cmp.Compare(info.Peers[a].Name, info.Peers[b].Name), cmp.Compare(a, b))
	}
}
