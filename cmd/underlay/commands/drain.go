package commands

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/cli"
	"github.com/underlay/underlay/client"
	"github.com/underlay/underlay/internal/human"
)

// drainStallTimeout is how long a drain may find no free space before the command stops waiting.
// Members need some time to report the space that they have freed.
const drainStallTimeout = 15 * time.Second

// drainDownTimeout is how long a drain may make no progress while its peer is down with last
// copies. It allows for a restart.
const drainDownTimeout = 30 * time.Second

// errTooFewOthers means that a drain cannot finish, because too few peers remain to hold the pins.
var errTooFewOthers = errors.New("too few other peers")

func peersDrainCommand(g *cli.Globals) *cobra.Command {
	var cancel, wait bool
	cmd := &cobra.Command{
		Use:   "drain NAME|ID...",
		Short: "Give the pins of members to the others",
		Long: "Give the pins of members to the others, and no new ones to them. They stay members and " +
			"answer requests. They keep the pins that are on every peer. Name all that will leave, so " +
			"that no pin moves twice. The drain goes on if this command is interrupted.",
		ValidArgsFunction: g.Completion(completePeers),
	}
	cmd.Flags().BoolVar(&cancel, "cancel", false, "end the drain, so that the members hold pins again")
	cmd.Flags().BoolVar(&wait, "wait", true, "wait until the others hold their pins")
	return g.WriteCommand(cmd, func(ctx context.Context, s *cli.Session, names []string) error {
		ids := make([]string, len(names))
		for i, name := range names {
			var err error
			ids[i], err = findPeer(ctx, s, name)
			if err != nil {
				return err
			}
		}
		change, outcome := s.API.Drain, "is draining; see \"underlay status\""
		if cancel {
			change, outcome = s.API.CancelDrain, "is not draining"
		}
		for i, id := range ids {
			if err := change(ctx, id); err != nil {
				return fmt.Errorf("%s: %w", names[i], err)
			}
		}
		if wait && !cancel {
			return awaitDrains(ctx, s, names, ids)
		}
		for i, id := range ids {
			if err := s.Result(api.Drain{Peer: id}, "", names[i]+" "+outcome); err != nil {
				return err
			}
		}
		return nil
	})
}

func awaitDrains(ctx context.Context, s *cli.Session, names, ids []string) error {
	for i, id := range ids {
		drain, err := awaitDrain(ctx, s, id)
		if err != nil {
			noteDrains(s, names[i:])
			return fmt.Errorf("%s is not drained yet: %w", names[i], err)
		}
		if err := s.Result(drain, "", names[i]+" is drained"); err != nil {
			return err
		}
	}
	return nil
}

// noteDrains tells the user how to cancel the drains that continue after the command exits.
func noteDrains(s *cli.Session, names []string) {
	s.Note("the drain goes on until \"underlay peers drain --cancel %s\"", strings.Join(names, " "))
}

// awaitDrain waits until a drain is done or cannot go on.
func awaitDrain(ctx context.Context, s *cli.Session, id string) (drain api.Drain, err error) {
	defer s.Progress.Hide()
	var most uint64
	lastProgress := time.Now()
	var outage drainOutage
	err = cli.Follow(ctx, cli.FastPoll, func() (bool, error) {
		o, err := s.API.Overview(ctx)
		if err != nil {
			return false, err
		}
		var found bool
		drain, found = o.Drain(id)
		p, member := o.Peer(id)
		switch {
		case drain.Done:
			return true, nil
		case !member:
			return false, errors.New("it is no longer a member")
		case !found && o.Transfers != nil && time.Since(lastProgress) > drainStallTimeout:
			return false, errors.New("somebody has cancelled the drain")
		case !found && o.Transfers != nil:
		case drain.Pins == 0 || drain.Pins > drain.NoRoom+drain.NoPeer:
			lastProgress = time.Now()
		case drain.NoRoom == 0:
			return false, fmt.Errorf("%w for the copies of %s; add a peer, or lower their copies",
				errTooFewOthers, human.Plural(drain.NoPeer, "pin"))
		case time.Since(lastProgress) > drainStallTimeout:
			return false, fmt.Errorf("no other peer that answers has room for %s; add a peer or make "+
				"room, and the drain goes on by itself", human.Plural(drain.NoRoom, "pin"))
		}
		most = max(most, drain.Bytes)
		s.Progress.Show("draining", most-drain.Bytes, most, human.Transfers(o.Transfers))
		return false, outage.check(s, p, drain)
	})
	return drain, err
}

// drainOutage follows a drain while its peer is down. The zero value means that the peer is up.
type drainOutage struct {
	lastProgress time.Time
	pins         int
}

// check tells the user when the peer goes down. It returns an error if the drain waits for copies
// that no other peer has.
func (d *drainOutage) check(s *cli.Session, p api.PeerOverview, drain api.Drain) error {
	switch {
	case p.Answers():
		*d = drainOutage{}
	case d.lastProgress.IsZero():
		s.Progress.Hide()
		s.Note("%s is %s; the drain goes on with the copies that can be read", cli.Printable(p.Label()),
			downState(p.ReachedBy, p.Sick))
		fallthrough
	case drain.Pins != d.pins:
		*d = drainOutage{time.Now(), drain.Pins}
	case p.Counts != nil && p.Counts.Last > 0 && time.Since(d.lastProgress) > drainDownTimeout:
		return fmt.Errorf("it is down, and may have the last copy of %s; bring it back, and the drain "+
			"goes on by itself", human.Plural(p.Counts.Last, "pin"))
	}
	return nil
}

// removeWhenRead removes a member, and waits while the last holders read their copies.
func removeWhenRead(ctx context.Context, s *cli.Session, id string) error {
	noted := false
	return cli.Follow(ctx, cli.SlowPoll, func() (bool, error) {
		err := s.API.RemovePeer(ctx, id)
		if client.CodeOf(err) != api.CodeInProgress {
			return true, err
		}
		if !noted {
			s.Note("waiting until the last holders have read their copies")
		}
		noted = true
		return false, nil
	})
}

// removeDrained drains a member as far as possible, and removes it. A member that is down or cannot
// be drained is removed at once. A sick one is drained, because its copies may be readable. The API
// refuses to remove a member that may have the last copy of a pin.
func removeDrained(ctx context.Context, s *cli.Session, id string) error {
	o, err := s.API.Overview(ctx)
	if err != nil {
		return err
	}
	p, member := o.Peer(id)
	if !member || !p.Answers() && len(p.Sick) == 0 {
		if p.Counts != nil && p.Counts.Last > 0 { // a peer of the previous release would not refuse
			return fmt.Errorf("%s is down, and may have the last copy of %s, see \"underlay pin ls "+
				"--missing-copies\"; start it, or use --force to remove it anyway",
				cli.Printable(p.Label()), human.Plural(p.Counts.Last, "pin"))
		}
		return s.API.RemovePeer(ctx, id)
	}
	_, wasDraining := o.Drain(id)
	err = s.API.Drain(ctx, id)
	if refusal, ok := errors.AsType[*client.Error](err); ok &&
		(refusal.Status == http.StatusNotFound || refusal.Status == http.StatusConflict) {
		return removeWhenRead(ctx, s, id)
	}
	if err != nil {
		return err
	}
	drain, err := awaitDrain(ctx, s, id)
	if err != nil && !errors.Is(err, errTooFewOthers) {
		noteDrains(s, []string{p.Label()})
		return fmt.Errorf("it is not drained yet: %w; look for peers that are down or full in "+
			"\"underlay status\"; --force removes it anyway, with any last copies", err)
	}
	if err := removeWhenRead(ctx, s, id); err != nil {
		if !wasDraining {
			return errors.Join(err, s.API.CancelDrain(ctx, id))
		}
		return err
	}
	if drain.NoPeer > 0 {
		s.Note("too few peers are left for the copies of %s, and new pins with as many are refused; "+
			"add a peer, or lower the number with \"underlay copies\"",
			human.Plural(drain.NoPeer, "pin"))
	}
	return nil
}
