package commands

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/spf13/cobra"

	"github.com/underlay/underlay/cli"
	"github.com/underlay/underlay/internal/human"
	"github.com/underlay/underlay/internal/parse"
)

var errNotPinned = fmt.Errorf("%w: it is not pinned", cli.ErrNotFound)

func statusCommand(g *cli.Globals) *cobra.Command {
	return g.ReadCommand(&cobra.Command{
		Use:   "status [NAME|CID...]",
		Short: "Show the state of the cluster, or of pins",
		Long: "Show the state of the cluster: its peers, leader, pins, disks and transfers, the log " +
			"entries that each peer has still to apply, and how many peers may be lost right now. With " +
			"names or CIDs, show these pins on every peer.",
		ValidArgsFunction: g.Completion(completePins),
	}, func(ctx context.Context, s *cli.Session, args []string) error {
		if len(args) == 0 {
			return showOverview(ctx, s)
		}
		if err := s.ResolveCIDs(ctx, args); err != nil {
			return err
		}
		for i, cid := range args {
			if i > 0 && s.HumanOutput() {
				s.Printf("")
			}
			if err := showStatus(ctx, s, cid); err != nil {
				return cli.PrefixError(cid, err)
			}
		}
		return nil
	})
}

func showStatus(ctx context.Context, s *cli.Session, cid string) error {
	info, err := s.API.Status(ctx, cid)
	if err != nil {
		return err
	}
	if isUnpinned(info) {
		return explainUnpinned(ctx, s, cid)
	}
	sum := summarize(info)
	if !s.HumanOutput() {
		return s.Result(info, fmt.Sprintf("%s %d/%d", info.Cid, sum.Held(), sum.Wanted()), "")
	}
	s.Printf("%s %s", info.Cid, cmp.Or(cli.Printable(info.Name), "(no name)"))
	s.Printf("%s", sum)
	s.BeginTable("PEER", "STATUS", "SINCE", "TRIES", "ERROR")
	byName := func(a, b string) int {
		return cmp.Or(cmp.Compare(info.Peers[a].Name, info.Peers[b].Name), cmp.Compare(a, b))
	}
	for _, id := range slices.SortedFunc(maps.Keys(info.Peers), byName) {
		p := info.Peers[id]
		s.Row(nil, "", peerLabel(id, p), string(p.Status), human.Ago(p.Since, time.Now()),
			strconv.Itoa(p.Tries), cli.ShortenDialError(p.Error))
	}
	s.EndTable() // print the table now, because the next request may be slow
	showAnnouncements(ctx, s, info.Cid)
	return nil
}

func showAnnouncements(ctx context.Context, s *cli.Session, cid string) {
	// Most private clusters have no announcements.
	announced, _ := s.API.Announcements(ctx, cid)
	for _, line := range human.Announcements(announced, time.Now()) {
		s.Printf("%s", cli.Printable(line))
	}
}

// searchTimeout bounds the search for the pin that contains a CID.
const searchTimeout = 10 * time.Second

// explainUnpinned shows the pin that contains a CID. It always fails, because the CID has no pin of
// its own, and scripts rely on that.
func explainUnpinned(ctx context.Context, s *cli.Session, cid string) error {
	root, err := containingPin(ctx, s, cid)
	if err != nil {
		return fmt.Errorf("%w itself; whether another pin contains it is unknown: %v", errNotPinned, err)
	}
	if s.HumanOutput() {
		// Show the CID's announcements last, because unpinned content can be announced too.
		defer showAnnouncements(ctx, s, cid)
	}
	if root == "" {
		all, _ := members(ctx, s) // an error only loses the hint about a member that is down
		if i := slices.IndexFunc(all, func(id clusterapi.ID) bool { return id.Error != "" }); i >= 0 {
			return fmt.Errorf("%w itself; a pin on %s, which is down, may contain it", errNotPinned,
				cli.Printable(nameOf(all[i])))
		}
		return errNotPinned
	}
	if info, err := s.API.Status(ctx, root); err == nil && s.HumanOutput() {
		s.Printf("%s is inside the pin %s %s", cid, root, cmp.Or(cli.Printable(info.Name), "(no name)"))
		s.Printf("%s", summarize(info))
	}
	return fmt.Errorf("%w itself, but is kept as long as the pin %s", errNotPinned, root)
}

// containingPin returns the CID of a pin whose DAG contains the given block, or "". It tries both
// CID versions of the block.
func containingPin(ctx context.Context, s *cli.Session, text string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, searchTimeout)
	defer cancel()
	root, err := s.API.PinAbove(ctx, text)
	if c, invalid := clusterapi.DecodeCid(text); root == "" && err == nil && invalid == nil {
		if other, ok := parse.OtherCIDVersion(c.Cid); ok {
			return s.API.PinAbove(ctx, other.String())
		}
	}
	return root, err
}
