package main

import (
	"cmp"
	"context"
	"io"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"time"

	kuboconfig "github.com/ipfs/kubo/config"

	"github.com/underlay/underlay/cmd/underlay/diag"
	"github.com/underlay/underlay/config"
	"github.com/underlay/underlay/internal/human"
	"github.com/underlay/underlay/internal/weburl"
	"github.com/underlay/underlay/proxy/member"
	"github.com/underlay/underlay/proxy/rpc"
)

const (
	diagPath = "/debug/diag"
	maxCPU   = time.Minute // longest CPU profile in a report
)

// debugHandler serves profiles and diagnostic reports to administrators.
func (d *daemon) debugHandler() http.Handler {
	mux := http.NewServeMux()
	mux.Handle(rpc.ProfilePath, rpc.Profiles())
	mux.Handle("GET "+diagPath, rpc.OwnSite(http.HandlerFunc(d.serveReport)))
	return mux
}

func (d *daemon) serveReport(w http.ResponseWriter, r *http.Request) {
	cpu, err := human.ParseDuration(cmp.Or(r.URL.Query().Get("cpu"), "0s"))
	if err != nil || cpu < 0 || cpu > maxCPU {
		http.Error(w, "cpu must be a duration of at most "+maxCPU.String(), http.StatusBadRequest)
		return
	}
	w.Header().Set("Content-Type", "application/gzip")
	if err := d.report(*d.settings.current.Load(), cpu).WriteTo(r.Context(), w); err != nil {
		panic(http.ErrAbortHandler) // so that clients notice a truncated report
	}
}

// report describes the contents of a diagnostic report.
func (d *daemon) report(conf config.Config, cpu time.Duration) diag.Report {
	here := []string{member.Header, d.peer.ID().String()}
	parts := append(diag.Process(version(), cpu),
		diag.Part{Name: "settings.yaml", Timeout: time.Second,
			Write: func(_ context.Context, w io.Writer) error { return conf.WriteYAML(w) }},
		diag.Request("kubo-config.json", d.rpc.Clients, "POST /api/v0/config/show", here...),
		diag.Request("kubo-repo.json", d.rpc.Clients, "POST /api/v0/repo/stat", here...),
		diag.Request("kubo-swarm.json", d.rpc.Clients, "POST /api/v0/swarm/peers", here...),
		diag.Request("kubo-bitswap.json", d.rpc.Clients, "POST /api/v0/stats/bitswap", here...),
		diag.Request("health.json", d.rest, "GET /health"),
		diag.Request("consensus.json", d.rest, "GET /health/consensus"),
		diag.Request("graph.json", d.rest, "GET /health/graph"),
		diag.Request("alerts.json", d.rest, "GET /health/alerts"),
		diag.Request("id.json", d.rest, "GET /id"),
		diag.Request("peers.json", d.rest, "GET /peers"),
		diag.Request("failing-pins.json", d.rest, "GET /pins?filter=error&local=true"),
		diag.Request("metrics.txt", d.meter.Handler(slog.New(slog.DiscardHandler)), "GET /metrics"),
		diag.Disk(conf.DataDir))
	if d.logs != nil {
		parts = append(parts, diag.Text("log.txt", d.logs.Recent))
	}
	return diag.Report{
		Name: "underlay-" + conf.Name + "-" + time.Now().UTC().Format("20060102T150405"), Parts: parts,
		Secrets: d.secrets(conf),
	}
}

// secrets returns the strings to redact from a report. They could appear anywhere, for example in
// the log.
func (d *daemon) secrets(conf config.Config) []string {
	found := []string{string(d.tokens.admin), string(d.tokens.metrics),
		string(conf.Backup.S3Secret), string(conf.Storage.S3Secret)}
	if secret, err := conf.Cluster.ReadSecret(); err == nil {
		found = append(found, string(secret))
	}
	if now, err := readTokens(conf); err == nil { // the files may have changed
		found = append(found, string(now.admin), string(now.metrics))
	}
	for _, file := range []string{filepath.Join(conf.DataDir, "cluster", "secret"),
		conf.Gateway.PurgeTokenFile, conf.Gateway.CloudflareTokenFile,
		conf.Access.OIDC.ClientSecretFile} {
		if raw, err := os.ReadFile(file); err == nil {
			found = append(found, string(raw))
		}
	}
	found = append(found, conf.Credentials()...)
	kubo, err := d.peer.Node().Repo.Config()
	if err != nil {
		return found
	}
	found = append(found, kubo.Identity.PrivKey)
	if tree, err := kuboconfig.ToMap(kubo); err == nil {
		found = append(found, weburl.CredentialsIn(tree)...)
	}
	for _, service := range kubo.Pinning.RemoteServices {
		found = append(found, service.API.Key)
	}
	for _, scope := range kubo.API.Authorizations {
		_, bare, _ := strings.Cut(scope.AuthSecret, ":") // after the scheme
		found = append(found, scope.AuthSecret, bare)
	}
	return found
}
