package cli

import (
	"bytes"
	"errors"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/underlay/underlay/internal/runfile"
)

// execute runs a single command and returns its output.
func execute(t *testing.T, g *Globals, cmd *cobra.Command, args ...string) (string, error) {
	t.Helper()
	var out bytes.Buffer
	g.env.Stdout = &out
	cmd.SetArgs(append([]string{}, args...)) // with nil, cobra reads the arguments of the test
	cmd.SetOut(&out)
	cmd.SetErr(&out)
	err := cmd.Execute()
	return out.String(), err
}

// With several running clusters, commands that change something need a chosen one.
func TestChangesNeedAChosenCluster(t *testing.T) {
	one := runfile.Peer{Name: "peer1", DataDir: "/1", API: "http://127.0.0.1:1", Cluster: "a"}
	sibling := runfile.Peer{Name: "peer2", DataDir: "/2", API: "http://127.0.0.1:2", Cluster: "a"}
	other := runfile.Peer{Name: "peer1", DataDir: "/3", API: "http://127.0.0.1:3", Cluster: "b"}
	third := runfile.Peer{Name: "home", DataDir: "/4", API: "http://127.0.0.1:4", Cluster: "c"}
	g := testEnv{runs: []runfile.Peer{one, sibling, other, third}}.globals(t, Globals{})

	_, err := g.resolve(true)
	if !errors.As(err, new(UsageError)) {
		t.Fatalf("a change without a chosen cluster: %v", err)
	}
	for _, want := range []string{"underlay use " + other.API, "underlay use " + third.API, "peer2"} {
		if !strings.Contains(err.Error(), want) {
			t.Errorf("%q does not show %q", err, want)
		}
	}
	if _, err := execute(t, g, useCommand(g), "peer1"); err == nil ||
		!strings.Contains(err.Error(), other.API) || strings.Contains(err.Error(), third.API) {
		t.Errorf("a name in two clusters: %v", err)
	}
	if _, err := execute(t, g, useCommand(g), "nobody"); ExitCode(err) != ExitNotFound {
		t.Errorf("an unknown name: %v", err)
	}
	for name, want := range map[string]string{"peer2": one.API, "127.0.0.1:3": other.API,
		"/4": third.API} {
		if _, err := execute(t, g, useCommand(g), name); err != nil {
			t.Fatalf("use %s: %v", name, err)
		}
		if got, err := g.resolve(true); err != nil || got.client.URL != want || got.note != "" {
			t.Errorf("with %s chosen, a change uses %s, notes %q, %v", name, got.client.URL, got.note, err)
		}
	}
	if out, err := execute(t, g, useCommand(g)); err != nil || strings.Count(out, "(in use)") != 1 {
		t.Errorf("the list is %q, %v", out, err)
	}
	if _, err := execute(t, g, useCommand(g), "--none"); err != nil {
		t.Fatal(err)
	}
	if _, err := g.resolve(true); err == nil {
		t.Error("a change after the choice was removed")
	}
}

// If the chosen cluster does not run, changes do not go to another one.
func TestChosenClusterNotRunning(t *testing.T) {
	gone := runfile.Peer{Name: "gone", DataDir: "/1", API: "http://127.0.0.1:1", Cluster: "a"}
	left := runfile.Peer{Name: "left", DataDir: "/2", API: "http://127.0.0.1:2", Cluster: "b"}
	g := testEnv{runs: []runfile.Peer{left}}.globals(t, Globals{})
	if err := writeChosen(chosenFile(g.env.Lookup), cluster{gone}); err != nil {
		t.Fatal(err)
	}
	if _, err := g.resolve(true); !errors.As(err, new(UsageError)) ||
		!strings.Contains(err.Error(), "underlay use --none") {
		t.Errorf("a change: %v", err)
	}
	if got, err := g.resolve(false); err != nil || got.client.URL != left.API || got.note == "" {
		t.Errorf("a read uses %s, notes %q, %v", got.client.URL, got.note, err)
	}
	g.api = "http://127.0.0.1:9"
	if got, err := g.resolve(true); err != nil || got.client.URL != g.api {
		t.Errorf("--api is ignored: %s, %v", got.client.URL, err)
	}
}
