package commands

import (
	"cmp"
	"context"
	"fmt"
	"net/http"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/spf13/cobra"

	"github.com/underlay/underlay/cli"
	"github.com/underlay/underlay/client"
)

func healthCommand(g *cli.Globals) *cobra.Command {
	return g.ReadCommand(&cobra.Command{
		Use:   "health",
		Short: "Check whether the peer takes part in the cluster",
		Long: "Check whether the peer takes part in the cluster. The exit code is 0 if it does, and 4 " +
			"if it does not or cannot be reached. \"underlay status\" shows all peers.",
	}, showHealth)
}

// health is the JSON output of "underlay health".
type health struct {
	Healthy   bool               `json:"healthy"`
	Reason    string             `json:"reason,omitempty"`
	Consensus *client.Consensus  `json:"consensus,omitempty"`
	Alerts    []clusterapi.Alert `json:"alerts"`
}

func showHealth(ctx context.Context, s *cli.Session, _ []string) error {
	fault := s.API.Health(ctx)
	if fault != nil && !cli.IsStatus(fault, http.StatusServiceUnavailable) {
		return fault
	}
	h := health{Healthy: fault == nil, Alerts: []clusterapi.Alert{}}
	if fault != nil {
		h.Reason = fault.Error()
	}
	if known, err := s.API.Consensus(ctx); err == nil {
		h.Consensus = &known
	}
	if alerts, err := s.API.Alerts(ctx); err == nil && alerts != nil {
		h.Alerts = alerts
	}
	if !s.HumanOutput() {
		return cmp.Or(s.Result(h, "", ""), fault)
	}
	h.print(s)
	return fault
}

func (h health) print(s *cli.Session) {
	if h.Healthy {
		s.Printf("The peer at %s takes part in the cluster.", s.API.URL())
	} else {
		s.Printf("The peer at %s does not take part in the cluster.", s.API.URL())
	}
	if c := h.Consensus; c != nil {
		leader := "unknown"
		switch {
		case c.Leader == c.ID:
			leader = "this peer"
		case c.Leader != "":
			leader = fmt.Sprintf("%s, last contact %d ms ago", c.Leader, c.LastContactMs)
		}
		s.Printf("Leader   %s\nRole     %s, term %d\nApplied  entry %d; the log ends at %d", leader,
			c.State, c.Term, c.Applied, c.LastIndex)
		if c.Caution != "" {
			s.Printf("Caution  %s", cli.Printable(c.Caution))
		}
	}
	for _, a := range h.Alerts {
		s.Printf("Alert    %s of %s expired at %s", a.Name, a.Peer, a.TriggeredAt.Format("15:04:05"))
	}
}
