package commands

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/cli"
	"github.com/underlay/underlay/client"
	"github.com/underlay/underlay/internal/syncs"
)

// reconnectPause is the delay before reconnecting after a broken connection.
const reconnectPause = time.Second

func eventsCommand(g *cli.Globals) *cobra.Command {
	var f eventPrinter
	cmd := &cobra.Command{
		Use:   "events",
		Short: "Follow changes in the cluster",
		Long: "Print new and removed pins, their progress on each peer, and changes of the membership, " +
			"until interrupted or until --timeout. After a broken connection the command resumes where it " +
			"was, with any reachable peer.",
		Example: "  underlay events --type=pinned --json | jq -r .cid\n" +
			"  underlay events --since=4711 --count=1",
	}
	flags := cmd.Flags()
	flags.StringVar(&f.Since, "since", "", "start after the event with this `index` or ID (default: "+
		"now)")
	flags.StringSliceVar(&f.Types, "type", nil, "only events of these `types`: pinned, unpinned, "+
		"status, membership")
	flags.IntVar(&f.remaining, "count", 0, "stop after this `number` of events (default: never)")
	cli.CompleteFlag(cmd, "type", cli.OneOf("pinned", "unpinned", "status", "membership"))
	return g.ReadCommand(cmd, func(ctx context.Context, s *cli.Session, _ []string) error {
		f.s = s
		f.names = make(map[string]string)
		if s.HumanOutput() {
			f.accounts = s.AccountNames(ctx)
			ids, _ := members(ctx, s) // on an error, events show peer IDs instead of names
			for _, id := range ids {
				f.names[id.ID.String()] = id.Peername
			}
		}
		return f.run(ctx)
	})
}

// eventPrinter prints events, and reconnects when the connection breaks.
type eventPrinter struct {
	client.EventOptions // the options for the next connection
	s                   *cli.Session
	remaining           int // events still to print; 0 or less: no limit
	started             bool
	names               map[string]string // peer names by ID
	accounts            api.AccountNames
}

func (p *eventPrinter) run(ctx context.Context) error {
	for connected := false; ; {
		err := p.s.API.Events(ctx, p.EventOptions, p.print)
		cut := errors.Is(err, client.ErrCutOff)
		connected = connected || cut
		switch {
		case errors.Is(err, cli.ErrLimitReached), connected && ctx.Err() != nil:
			return nil
		case !connected, !errors.Is(err, client.ErrUnreachable):
			return err
		case cut:
			p.s.Note("%v; trying again", err)
		}
		if !syncs.Sleep(ctx, reconnectPause) {
			return nil
		}
	}
}

func (p *eventPrinter) print(e client.Event, raw []byte) error {
	again := e.Type == client.TypeStart && p.started
	p.started = true
	if e.ID != "" {
		p.Since = e.ID
	}
	if again {
		return nil // skip the start event that each reconnection repeats
	}
	if err := p.line(e, raw); err != nil || e.Type == client.TypeStart {
		return err
	}
	p.remaining--
	if p.remaining == 0 {
		return cli.ErrLimitReached
	}
	return nil
}

func (p *eventPrinter) line(e client.Event, raw []byte) error {
	if e.Type == client.TypeStart {
		return p.s.Result(json.RawMessage(raw), "", "")
	}
	peer := cmp.Or(p.names[e.Peer], e.Peer)
	by := ""
	if peer == e.Name { // a membership event already names the peer, so omit the repetition
		peer = ""
	}
	if e.By != "" && p.s.HumanOutput() {
		by = "by " + cli.AccountCell(p.accounts, e.By)
	}
	return p.s.Result(json.RawMessage(raw), cmp.Or(e.Cid, e.Peer),
		fmt.Sprintf("%s  %-10s  %s", e.At.Local().Format(time.DateTime), e.Type,
			cli.Printable(cli.JoinWords(e.Cid, e.Name, peer, e.Status, e.Error, by))))
}
