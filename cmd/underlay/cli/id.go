package cli

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/spf13/cobra"

	"github.com/underlay/underlay/client"
	"github.com/underlay/underlay/cmd/underlay/diag"
)

func idCommand(g *globals) *cobra.Command {
	return g.reading(&cobra.Command{
		Use:   "id",
		Short: "Show the name, versions and addresses of a peer",
	}, showID)
}

func showID(ctx context.Context, s *session, _ []string) error {
	id, err := s.api.ID(ctx)
	if err != nil {
		return err
	}
	own := versions(ctx, s)[id.ID.String()]
	if !s.forPeople() {
		return s.result(struct {
			api.ID
			Underlay string `json:"underlay_version,omitempty"`
		}{id, own}, id.ID.String(), "")
	}
	for _, line := range []struct{ name, value string }{
		{"Peer", id.Peername},
		{"ID", id.ID.String()},
		{"Version", own},
		{"Compatible", "with IPFS Cluster " + id.Version},
		{"API", s.api.URL()},
		{"IPFS node", id.IPFS.ID.String()},
		{"Error", id.Error + id.IPFS.Error},
	} {
		if line.value != "" {
			s.printf("%-10s %s", line.name, printable(line.value))
		}
	}
	showAddresses := func(title string, addresses []string) {
		s.printf("\n%s:", title)
		for _, address := range addresses {
			s.printf("  %s", address)
		}
	}
	showAddresses("Addresses in the cluster", texts(id.Addresses))
	showAddresses("Addresses of the IPFS node", texts(id.IPFS.Addresses))
	return nil
}

// versions returns this program's version on each reachable peer, by peer ID. [api.ID] reports the
// IPFS Cluster version instead.
func versions(ctx context.Context, s *session) map[string]string {
	known := make(map[string]string)
	seen, _ := s.api.Overview(ctx) // empty on failure
	for _, p := range seen.Peers {
		known[p.ID] = p.Version
	}
	return known
}

// texts returns the String of each item.
func texts[T fmt.Stringer](items []T) (all []string) {
	for _, item := range items {
		all = append(all, item.String())
	}
	return all
}

func healthCommand(g *globals) *cobra.Command {
	return g.reading(&cobra.Command{
		Use:   "health",
		Short: "Check whether the peer takes part in the cluster",
		Long: "Check whether the peer takes part in the cluster. The exit code is 0 if it does, and 4 " +
			"if it does not or cannot be reached. \"underlay status\" shows all peers.",
	}, showHealth)
}

// health is the JSON output.
type health struct {
	Healthy   bool              `json:"healthy"`
	Reason    string            `json:"reason,omitempty"`
	Consensus *client.Consensus `json:"consensus,omitempty"`
	Alerts    []api.Alert       `json:"alerts"`
}

func showHealth(ctx context.Context, s *session, _ []string) error {
	fault := s.api.Health(ctx)
	if fault != nil && !isStatus(fault, http.StatusServiceUnavailable) {
		return fault
	}
	h := health{Healthy: fault == nil, Alerts: []api.Alert{}}
	if fault != nil {
		h.Reason = fault.Error()
	}
	if known, err := s.api.Consensus(ctx); err == nil {
		h.Consensus = &known
	}
	if alerts, err := s.api.Alerts(ctx); err == nil && alerts != nil {
		h.Alerts = alerts
	}
	if !s.forPeople() {
		return cmp.Or(s.result(h, "", ""), fault)
	}
	h.print(s)
	return fault
}

func (h health) print(s *session) {
	if h.Healthy {
		s.printf("The peer at %s takes part in the cluster.", s.api.URL())
	} else {
		s.printf("The peer at %s does not take part in the cluster.", s.api.URL())
	}
	if c := h.Consensus; c != nil {
		leader := "unknown"
		switch {
		case c.Leader == c.ID:
			leader = "this peer"
		case c.Leader != "":
			leader = fmt.Sprintf("%s, last contact %d ms ago", c.Leader, c.LastContactMs)
		}
		s.printf("Leader   %s\nRole     %s, term %d\nApplied  entry %d; the log ends at %d", leader,
			c.State, c.Term, c.Applied, c.LastIndex)
		if c.Caution != "" {
			s.printf("Caution  %s", printable(c.Caution))
		}
	}
	for _, a := range h.Alerts {
		s.printf("Alert    %s of %s expired at %s", a.Name, a.Peer, a.TriggeredAt.Format("15:04:05"))
	}
}

func diagCommand(g *globals) *cobra.Command {
	var cpu time.Duration
	cmd := &cobra.Command{
		Use:   "diag [FILE]",
		Short: "Save a diagnostic report about one peer",
		Long: "Save a diagnostic report about the peer: version, settings, health of all peers, " +
			"consensus, recent log lines, goroutines, memory, disk and limits. It works without a quorum. " +
			"Secrets are removed; names, addresses and CIDs are not.\n\n" +
			"FILE defaults to underlay-diag-TIME.tar.gz; - is standard output.",
	}
	durationVar(cmd.Flags(), &cpu, "cpu", "add a CPU profile of this `time`, at most 1m")
	return g.reading(cmd, func(ctx context.Context, s *session, args []string) error {
		file := "underlay-diag-" + time.Now().UTC().Format("20060102T150405") + ".tar.gz"
		if len(args) > 0 {
			file = args[0]
		}
		if err := checkReplaceable(file, "report", func(r io.Reader) bool {
			_, err := diag.Check(r)
			return err == nil
		}); err != nil {
			return err
		}
		report, err := s.api.Diagnosis(ctx, cpu)
		if err != nil {
			return err
		}
		done := reported{File: file}
		err = s.download(report, file, func(r io.Reader) (err error) {
			done.Files, err = diag.Check(r)
			return err
		})
		if err != nil || file == "-" {
			return err
		}
		return s.result(done, file, file)
	})
}

// reported is the JSON output of diag.
type reported struct {
	File  string `json:"file"`
	Files int    `json:"files"`
}
