package commands

import (
	"cmp"
	"context"
	"time"

	"github.com/spf13/cobra"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/cli"
	"github.com/underlay/underlay/internal/human"
)

func trafficCommand(g *cli.Globals) *cobra.Command {
	return g.ReadCommand(&cobra.Command{
		Use:   "traffic",
		Short: "Show each peer's allowance of traffic, and who uses it",
		Long: "Show each peer's limits on its traffic to outsiders, its bytes by gateway key, and its " +
			"ten largest clients and roots. The lists cover up to two days since the peer's start. A " +
			"peer counts only with the setting traffic.rate or traffic.monthly. The command needs the " +
			"scope admin.",
	}, showTraffic)
}

func showTraffic(ctx context.Context, s *cli.Session, _ []string) error {
	all, err := s.API.Traffic(ctx)
	if err != nil {
		return err
	}
	if !s.HumanOutput() {
		return s.Result(all, "", "")
	}
	for i, p := range all.Peers {
		if i > 0 {
			s.Printf("")
		}
		printTraffic(s, p)
	}
	return nil
}

func printTraffic(s *cli.Session, p api.PeerTraffic) {
	s.Printf("Peer       %s", cli.Printable(cmp.Or(p.Name, p.ID)))
	if p.Error != "" {
		s.Printf("Unknown    %s", cli.Printable(p.Error))
		return
	}
	if p.Limits == nil {
		s.Printf("Limits     none, so nothing is counted; set traffic.rate or traffic.monthly")
		return
	}
	allowance, rate := "no limit", "no limit"
	if a := p.Limits.Allowance; a != nil {
		allowance = human.Allowance(*a) + "; it refills by " + human.DecimalSize(a.Monthly/30) + " a day"
	}
	if p.Limits.Rate > 0 {
		rate = human.DecimalSize(p.Limits.Rate) + "/s"
	}
	var sent uint64
	for _, key := range p.Keys {
		sent += key.Bytes
	}
	s.Printf("Allowance  %s", allowance)
	s.Printf("Rate       %s", rate)
	s.Printf("Sent       %s since %s", human.DecimalSize(sent),
		p.Since.UTC().Format(time.DateOnly+" 15:04 UTC"))
	printUsers(s, "KEY", p.Keys)
	printUsers(s, "CLIENT", p.Clients)
	printUsers(s, "ROOT", p.Roots)
}

func printUsers(s *cli.Session, kind string, users []api.TrafficUser) {
	if len(users) == 0 {
		return
	}
	s.Printf("")
	s.BeginTable("SENT", kind)
	for _, u := range users {
		s.Row(nil, "", human.DecimalSize(u.Bytes), cli.Printable(cmp.Or(u.Name, "(without a key)")))
	}
}
