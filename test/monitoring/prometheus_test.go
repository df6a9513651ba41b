package monitoring

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/underlay/underlay/test/itest"
	"github.com/underlay/underlay/test/stock"
	"github.com/underlay/underlay/test/testkit"
)

// prometheus is a running Prometheus.
type prometheus struct{ url string }

const configuration = `
global: {scrape_interval: 1s, evaluation_interval: 1s}
rule_files: [%s]
scrape_configs:
  - job_name: underlay
    authorization: {credentials_file: %s}
    static_configs:
      - labels: {cluster: test}
        targets: [%s]
`

// startPrometheus runs a Prometheus that scrapes the peers until the test ends.
func startPrometheus(t *testing.T, peers []*itest.Peer, tokenFile string) *prometheus {
	t.Helper()
	program, dir := testkit.Program(t, "prometheus", "prometheus"), t.TempDir()
	rules, err := filepath.Abs(filepath.Join(folder, "underlay.rules.yml"))
	if err != nil {
		t.Fatal(err)
	}
	var targets []string
	for _, p := range peers {
		targets = append(targets, strings.TrimPrefix(p.API, "http://"))
	}
	file := filepath.Join(dir, "prometheus.yml")
	testkit.WriteFile(t, file, fmt.Appendf(nil, configuration, rules, tokenFile,
		strings.Join(targets, ", ")))
	addr := testkit.FreeAddr(t)
	stock.Start(t, filepath.Join(dir, "log"), nil, program, "--config.file", file,
		"--storage.tsdb.path", filepath.Join(dir, "data"), "--web.listen-address", addr).StopAfter(t)
	p := &prometheus{"http://" + addr}
	itest.Eventually(t, time.Minute, func() error { return p.get("/api/v1/status/buildinfo", nil) })
	return p
}

// get requests a path and decodes the response into data, unless data is nil.
func (p *prometheus) get(path string, data any) error {
	resp, err := http.Get(p.url + path)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	raw, err := io.ReadAll(resp.Body)
	if err != nil {
		return err
	}
	var answer struct {
		Status, Error string
		Data          json.RawMessage
	}
	if err := json.Unmarshal(raw, &answer); err != nil {
		return fmt.Errorf("%s: %w: %s", path, err, raw)
	}
	if answer.Status != "success" {
		return fmt.Errorf("%s: %s", path, answer.Error)
	}
	if data == nil {
		return nil
	}
	return json.Unmarshal(answer.Data, data)
}

// query evaluates an expression and returns the number of resulting series.
func (p *prometheus) query(expr string) (series int, err error) {
	var found struct{ Result []json.RawMessage }
	err = p.get("/api/v1/query?query="+url.QueryEscape(expr), &found)
	return len(found.Result), err
}

// await waits until an expression has at least so many series, and returns their number.
func (p *prometheus) await(t *testing.T, expr string, least int) (series int) {
	t.Helper()
	itest.Eventually(t, 90*time.Second, func() (err error) {
		if series, err = p.query(expr); err == nil && series < least {
			err = fmt.Errorf("query %s: got %d series, want at least %d", expr, series, least)
		}
		return err
	})
	return series
}

// brokenRules returns the number of working rules, and the broken ones with their errors.
func (p *prometheus) brokenRules() (good int, broken []string, err error) {
	var found struct {
		Groups []struct {
			Rules []struct{ Name, Health, LastError string }
		}
	}
	err = p.get("/api/v1/rules", &found)
	for _, g := range found.Groups {
		for _, r := range g.Rules {
			if r.Health == "ok" {
				good++
			} else {
				broken = append(broken, r.Name+" is "+r.Health+": "+r.LastError)
			}
		}
	}
	return good, broken, err
}
