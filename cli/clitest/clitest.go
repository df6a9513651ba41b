// Package clitest runs commands against a stand-in for a peer's API.
package clitest

import (
	"bytes"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/underlay/underlay/cli"
)

// Run runs a command of the features against h, and returns what it prints and its exit code.
func Run(t *testing.T, features []cli.Feature, h http.HandlerFunc,
	args ...string) (stdout, stderr string, code int) {
	t.Helper()
	server := httptest.NewServer(h)
	defer server.Close()
	var out, notes bytes.Buffer
	root := &cobra.Command{Use: "underlay", SilenceErrors: true, SilenceUsage: true}
	root.SetArgs(append([]string{"--api", server.URL}, args...))
	root.SetOut(&out)
	root.SetErr(&notes)
	cli.Complete(root, cli.Environment{
		Lookup: func(string) (string, bool) { return "", false }, Stdin: strings.NewReader(""),
		Stdout: &out, Stderr: &notes,
	}, features...)
	err := root.ExecuteContext(t.Context())
	if err != nil {
		fmt.Fprintln(&notes, err)
	}
	return out.String(), notes.String(), cli.ExitCode(err)
}
