package movescli

import (
	"io"
	"os"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/cli"
	"github.com/underlay/underlay/internal/runfile"
	"github.com/underlay/underlay/test/testkit"
)

func TestEndpointForBuckets(t *testing.T) {
	const own, all = "https://s3.example", "https://all.example"
	s := cli.NewSession(cli.Environment{Lookup: os.LookupEnv}, nil)
	for _, c := range []struct {
		own, all, ignore, want string
		refused                bool
	}{
		{},
		{all: all, want: all},
		{own: own, all: all, want: own},
		{own: own, all: all, ignore: "false", want: own},
		{own: own, all: all, ignore: "true"},
		{own: "s3.example", refused: true},
	} {
		t.Setenv("AWS_ENDPOINT_URL_S3", c.own)
		t.Setenv("AWS_ENDPOINT_URL", c.all)
		t.Setenv("AWS_IGNORE_CONFIGURED_ENDPOINT_URLS", c.ignore)
		if got, err := S3Access(t.Context(), s); got.Endpoint != c.want || (err != nil) != c.refused {
			t.Errorf("%+v: got %q, %v", c, got.Endpoint, err)
		}
	}
}

func TestBucketInHost(t *testing.T) {
	s := cli.NewSession(cli.Environment{Lookup: os.LookupEnv}, nil)
	for _, text := range []string{"", "false", "true", "maybe"} {
		t.Setenv(cli.EnvBucketInHost, text)
		got, err := S3Access(t.Context(), s)
		if got.BucketInHost != (text == "true") || (err != nil) != (text == "maybe") {
			t.Errorf("%q: got %v, %v", text, got.BucketInHost, err)
		}
	}
}

// Stopping a move changes the cluster, so the command does not guess among several.
func TestStopNeedsAChosenCluster(t *testing.T) {
	home := t.TempDir()
	lookup := func(name string) (string, bool) {
		return map[string]string{"HOME": home}[name], name == "HOME"
	}
	for _, n := range []string{"1", "2"} {
		entry, err := runfile.Announce(runfile.Dirs(lookup)[0],
			runfile.Peer{Name: "peer" + n, DataDir: "/" + n, API: "http://127.0.0.1:" + n, Cluster: n})
		testkit.Must(t, err)
		defer entry.Close()
	}
	root := &cobra.Command{Use: "underlay", SilenceErrors: true, SilenceUsage: true}
	root.SetArgs([]string{"moves", "--stop", "a-move"})
	cli.Complete(root, cli.Environment{Lookup: lookup, Stdout: io.Discard, Stderr: io.Discard},
		Feature())
	if err := root.ExecuteContext(t.Context()); cli.ExitCode(err) != cli.ExitUsage ||
		!strings.Contains(err.Error(), "several clusters") {
		t.Errorf("stopping a move without a chosen cluster: %v", err)
	}
}

func TestCompressedInputIsNamed(t *testing.T) {
	_, err := readList(strings.NewReader("\x1f\x8b\x08"))
	if err == nil || !strings.Contains(err.Error(), "is compressed") {
		t.Errorf("got %v", err)
	}
}

// A warning reaches whoever runs the command, also with the flags that scripts use.
func TestWarningsAreLoud(t *testing.T) {
	for _, c := range []struct {
		quiet, json bool
		output      string
	}{{output: "1 warning"}, {quiet: true}, {json: true, output: "another name"}} {
		var stdout, stderr strings.Builder
		s := cli.NewSession(cli.Environment{Lookup: os.LookupEnv, Stdout: &stdout, Stderr: &stderr}, nil)
		s.Quiet, s.JSON = c.quiet, c.json
		testkit.Must(t, showMove(t.Context(), s,
			api.MoveStatus{State: api.MoveDone, Warnings: []string{"another name"}}))
		if !strings.Contains(stderr.String(), "WARNING: another name") ||
			!strings.Contains(stdout.String(), c.output) {
			t.Errorf("%+v: got %q, and on standard error %q", c, &stdout, &stderr)
		}
	}
}
