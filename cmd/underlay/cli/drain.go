package cli

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/spf13/cobra"

	wire "github.com/underlay/underlay/api"
	"github.com/underlay/underlay/client"
	"github.com/underlay/underlay/internal/human"
	"github.com/underlay/underlay/internal/syncs"
)

const (
	// drainPoll is the pause between two questions about a drain.
	drainPoll = 250 * time.Millisecond
	// drainPatience is how long a drain may lack room before the command stops waiting. Members
	// need a moment to report the room that they have freed.
	drainPatience = 15 * time.Second
)

// errTooFewOthers reports a drain that has done all it can.
var errTooFewOthers = errors.New("too few other peers")

func peersDrainCommand(g *globals) *cobra.Command {
	var cancel, wait bool
	cmd := &cobra.Command{
		Use:   "drain NAME|ID...",
		Short: "Give the pins of members to the others",
		Long: "Give the pins of members to the others, and no new ones to them. They stay members and " +
			"answer requests. They keep the pins that are on every peer. Name all that will leave, so " +
			"that no pin moves twice. The drain goes on if this command is interrupted.",
		ValidArgsFunction: g.completing(offerPeers),
	}
	cmd.Flags().BoolVar(&cancel, "cancel", false, "end the drain, so that the members hold pins again")
	cmd.Flags().BoolVar(&wait, "wait", true, "wait until the others hold their pins")
	return g.command(cmd, func(ctx context.Context, s *session, names []string) error {
		ids := make([]string, len(names))
		for i, name := range names {
			var err error
			ids[i], err = findPeer(ctx, s, name)
			if err != nil {
				return err
			}
		}
		change, outcome := s.api.Drain, "is draining; see \"underlay status\""
		if cancel {
			change, outcome = s.api.CancelDrain, "is not draining"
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
			if err := s.result(wire.Drain{Peer: id}, "", names[i]+" "+outcome); err != nil {
				return err
			}
		}
		return nil
	})
}

func awaitDrains(ctx context.Context, s *session, names, ids []string) error {
	for i, id := range ids {
		drain, err := awaitDrain(ctx, s, id)
		if err != nil {
			noteDrains(s, names[i:])
			return fmt.Errorf("%s is not drained yet: %w", names[i], err)
		}
		if err := s.result(drain, "", names[i]+" is drained"); err != nil {
			return err
		}
	}
	return nil
}

// noteDrains says how to end the drains that outlast the command.
func noteDrains(s *session, names []string) {
	s.note("the drain goes on until \"underlay peers drain --cancel %s\"", strings.Join(names, " "))
}

// awaitDrain waits until a drain is done or cannot go on.
func awaitDrain(ctx context.Context, s *session, id string) (wire.Drain, error) {
	defer s.bar.hide()
	var most uint64
	for moving := time.Now(); ; {
		o, err := s.api.Overview(ctx)
		if err != nil {
			return wire.Drain{}, err
		}
		drain, found := o.Drain(id)
		switch _, member := o.Peer(id); {
		case drain.Done:
			return drain, nil
		case !member:
			return drain, errors.New("it is no longer a member")
		case !found && o.Transfers != nil && time.Since(moving) > drainPatience:
			return drain, errors.New("somebody has cancelled the drain")
		case !found && o.Transfers != nil:
		case drain.Pins == 0 || drain.Pins > drain.NoRoom+drain.NoPeer:
			moving = time.Now()
		case drain.NoRoom == 0:
			return drain, fmt.Errorf("%w for the copies of %s; add a peer, or lower their copies",
				errTooFewOthers, human.Plural(drain.NoPeer, "pin"))
		case time.Since(moving) > drainPatience:
			return drain, fmt.Errorf("no other peer that answers has room for %s; add a peer or make "+
				"room, and the drain goes on by itself", human.Plural(drain.NoRoom, "pin"))
		}
		most = max(most, drain.Bytes)
		s.bar.show("draining", most-drain.Bytes, most, human.Transfers(o.Transfers))
		if !syncs.Sleep(ctx, drainPoll) {
			return drain, ctx.Err()
		}
	}
}

// removeDrained drains a member as far as that is possible, and removes it. A member that is down
// is removed at once, and so is one that cannot be drained. The removal guards the last copies.
func removeDrained(ctx context.Context, s *session, id string) error {
	o, err := s.api.Overview(ctx)
	if err != nil {
		return err
	}
	p, member := o.Peer(id)
	if !member || !p.Answers() {
		return s.api.RemovePeer(ctx, id)
	}
	_, wasDraining := o.Drain(id)
	err = s.api.Drain(ctx, id)
	if refusal, ok := errors.AsType[*client.Error](err); ok &&
		(refusal.Status == http.StatusNotFound || refusal.Status == http.StatusConflict) {
		return s.api.RemovePeer(ctx, id)
	}
	if err != nil {
		return err
	}
	drain, err := awaitDrain(ctx, s, id)
	if err != nil && !errors.Is(err, errTooFewOthers) {
		noteDrains(s, []string{p.Label()})
		return fmt.Errorf("it is not drained yet: %w; --force removes it anyway", err)
	}
	if err := s.api.RemovePeer(ctx, id); err != nil {
		if !wasDraining {
			return errors.Join(err, s.api.CancelDrain(ctx, id))
		}
		return err
	}
	if drain.NoPeer > 0 {
		s.note("too few peers are left for the copies of %s, and new pins with as many are refused; "+
			"add a peer, or lower the number with \"underlay copies\"",
			human.Plural(drain.NoPeer, "pin"))
	}
	return nil
}
