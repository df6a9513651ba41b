package itest

import (
	"encoding/json"
	"errors"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
	"time"
)

// Each kind of failure has its exit code. Errors go to standard error only.
func testCommandLineExitCodes(t *testing.T, c *Cluster) {
	u := c.shell()
	closed := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("WWW-Authenticate", "Basic")
		http.Error(w, `{"code":401,"message":"who are you?"}`, http.StatusUnauthorized)
	}))
	t.Cleanup(closed.Close)
	for _, test := range []struct {
		name string
		args []string
		code int
		text string // on standard error
	}{
		{"done", []string{"pin", "ls"}, 0, ""},
		{"failed", []string{"restore", "/dev/null"}, 1, "backup"},
		{"unknown command", []string{"stauts"}, 2, `did you mean "underlay status"`},
		{"unknown command of a family", []string{"pin", "lst"}, 2, "underlay pin --help"},
		{"unknown tool", []string{"aws", "xyzzy"}, 2, "underlay aws --help"},
		{"unknown flag", []string{"status", "--colour"}, 2, "--colour"},
		{"missing argument", []string{"pin", "rm"}, 2, "underlay pin rm --help"},
		{"bad CID", []string{"pin", "add", "nonsense"}, 2, `"nonsense"`},
		{"bad status", []string{"pin", "ls", "--status=nonsense"}, 2, `"nonsense"`},
		{"what the peer calls a bad request", []string{"pin", "add", "--replication-min=3",
			"--replication-max=2", idCID}, 2, "replication-min"},
		{"bad address", []string{"--api", "ftp://127.0.0.1", "id"}, 2, "--api"},
		{"two credentials", []string{"--token=a", "--auth=b:c", "id"}, 2, "choose one"},
		{"recover of IPFS Cluster", []string{"recover", idCID}, 2, "underlay pin recover"},
		{"no such file", []string{"add", "/nonexistent"}, 2, "/nonexistent"},
		{"not pinned", []string{"pin", "rm", idCID}, 3, "not part of the pinset"},
		{"status of what is not pinned", []string{"status", idCID}, 3, "not pinned"},
		{"recover of what is not pinned", []string{"pin", "recover", idCID}, 3, "not pinned"},
		{"no such peer", []string{"peers", "rm", "nobody"}, 3, `"nobody"`},
		{"nobody there", []string{"--api", "127.0.0.1:1", "status"}, 4, "127.0.0.1:1"},
		{"no answer in time", []string{"--timeout=1ns", "status"}, 4, "1ns"},
		{"not authorized", []string{"--api", closed.URL, "pin", "ls"}, 5, "UNDERLAY_TOKEN"},
	} {
		t.Run(test.name, func(t *testing.T) {
			out := u.run("", test.args...)
			if out.code != test.code || !strings.Contains(out.stderr, test.text) {
				t.Errorf("exit code %d, %q, want %d and %q", out.code, out.stderr, test.code, test.text)
			}
			if test.code != 0 && (out.stdout != "" || !strings.HasPrefix(out.stderr, "underlay: ")) {
				t.Errorf("a failed command printed %q and %q, want only an error", out.stdout, out.stderr)
			}
		})
	}
}

// Commands on a peer without a quorum exit with code 4. `health` shows the reason.
func TestCommandLineWithoutQuorum(t *testing.T) {
	t.Parallel()
	c := Start(t)
	u := c.shell()
	alone := c.Peers[1]
	c.Pause(c.Peers[0])
	c.Pause(c.Peers[2])
	u.env = append(u.env, "UNDERLAY_API="+alone.API)
	Eventually(t, 30*time.Second, func() error {
		if out := u.run("", "health"); out.code != 4 || out.stderr == "" {
			return errors.New("underlay health still succeeds without a quorum")
		}
		return nil
	})
	if out := u.run("", "health", "--json"); out.code != 4 ||
		!strings.Contains(out.stdout, `"healthy":false,"reason":"`) {
		t.Errorf("health --json without a quorum: %+v, want code 4 and the reason", out)
	}
	if out := u.run("", "pin", "add", idCID); out.code != 4 {
		t.Errorf("pin add without a quorum: %+v, want code 4", out)
	}
	c.Resume(c.Peers[0])
	c.Resume(c.Peers[2])
	c.AwaitReady(c.Peers...)
}

// The command line finds a running peer of its user. With several clusters it prints which one it
// has chosen.
func TestCommandLineFindsPeers(t *testing.T) {
	t.Parallel()
	c := Start(t)
	u := c.shell()
	apiOf := func(cl *commandLine, args ...string) string {
		t.Helper()
		var o struct{ API string }
		if err := json.Unmarshal([]byte(cl.must(append([]string{"status", "--json"}, args...)...)),
			&o); err != nil {
			t.Fatal(err)
		}
		return o.API
	}
	if out := u.run("", "id"); out.code != 0 || out.stderr != "" {
		t.Errorf("id with three peers of one cluster: %+v, want no message about a choice", out)
	}
	if got := apiOf(u); got != c.Peers[0].API {
		t.Errorf("the command used %s, want the first peer %s", got, c.Peers[0].API)
	}
	c.Kill(c.Peers[0])
	if got := apiOf(u); got != c.Peers[1].API {
		t.Errorf("after a kill of the first peer the command used %s, want %s", got, c.Peers[1].API)
	}
	if got := apiOf(u, "--api", strings.TrimPrefix(c.Peers[2].API, "http://")); got != c.Peers[2].API {
		t.Errorf("with --api=%s the command used %s", c.Peers[2].API, got)
	}

	second := newCluster(t)
	t.Cleanup(second.end)
	p := second.prepare("zz-alone")
	p.env = u.env // with the runtime directory of the first cluster
	second.RestartReady(p)
	out := u.run("", "id")
	if out.code != 0 || !strings.Contains(out.stderr, p.API) ||
		!strings.Contains(out.stderr, "underlay use") {
		t.Errorf("id with two clusters: %+v, want the chosen API %s and a hint", out, p.API)
	}
	if out := u.run("", "id", "--quiet"); out.stderr != "" {
		t.Errorf("id --quiet with two clusters: %+v, want no message", out)
	}

	if conn, err := net.Dial("tcp", localAddr(9095)); err == nil {
		conn.Close()
		t.Skip("a program listens on the default port of the API")
	}
	if _, err := os.Stat("/usr/lib/systemd/system/underlay.service"); err == nil {
		t.Skip("the package is installed, so the hint is about its service")
	}
	if out := newUser(t).run("", "pin", "ls"); out.code != 4 ||
		!strings.Contains(out.stderr, "underlay dev") {
		t.Errorf("pin ls without a peer: %+v, want code 4 and a hint to underlay dev", out)
	}
}
