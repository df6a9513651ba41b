package cli

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/underlay/underlay/internal/runfile"
)

// testEnv are a user's environment, settings file and running peers.
type testEnv struct {
	env  map[string]string
	file string // the content; empty: none
	mode os.FileMode
	runs []runfile.Peer
}

func (e testEnv) globals(t *testing.T, g Globals) *Globals {
	t.Helper()
	home := t.TempDir()
	env := map[string]string{"HOME": home}
	for name, value := range e.env {
		env[name] = value
	}
	if e.file != "" {
		path := filepath.Join(home, ".config", "underlay", "client.yaml")
		if e.mode == 0 {
			e.mode = 0o600
		}
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(e.file),
			e.mode)); err != nil {
			t.Fatal(err)
		}
	}
	g.env.Lookup = func(name string) (string, bool) { v, ok := env[name]; return v, ok }
	for _, p := range e.runs {
		entry, err := runfile.Announce(runfile.Dirs(g.env.Lookup)[0], p)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { entry.Close() })
	}
	return &g
}

func TestWhichPeerIsAsked(t *testing.T) {
	one := runfile.Peer{Name: "one", DataDir: "/1", API: "http://127.0.0.1:1", Cluster: "a"}
	sibling := runfile.Peer{Name: "two", DataDir: "/2", API: "http://127.0.0.1:2", Cluster: "a"}
	other := runfile.Peer{Name: "zoe", DataDir: "/3", API: "http://127.0.0.1:3", Cluster: "b"}
	env := map[string]string{envAPI: "https://environment/"}
	for name, test := range map[string]struct {
		flags      Globals
		at         testEnv
		want, note string
	}{
		"nothing": {Globals{}, testEnv{}, defaultAPI, ""},
		"running peer": {Globals{}, testEnv{runs: []runfile.Peer{sibling, one}},
			one.API, ""},
		"several clusters": {Globals{}, testEnv{runs: []runfile.Peer{other, sibling}},
			sibling.API, other.API},
		"file over peer": {Globals{}, testEnv{file: "api: file:1\n",
			runs: []runfile.Peer{one}}, "http://file:1", ""},
		"environment over file": {Globals{}, testEnv{env: env, file: "api: file:1\n"},
			"https://environment", ""},
		"flag over all": {Globals{api: "flag:1"}, testEnv{env: env, file: "api: file:1\n",
			runs: []runfile.Peer{one}}, "http://flag:1", ""},
		"named file": {Globals{},
			testEnv{env: map[string]string{envFile: "testdata/client.yaml"}},
			"https://cluster.example:9095", ""},
		"empty variable": {Globals{}, testEnv{env: map[string]string{envAPI: ""}},
			defaultAPI, ""},
	} {
		t.Run(name, func(t *testing.T) {
			got, err := test.at.globals(t, test.flags).resolve(false)
			if err != nil || got.client.URL != test.want || !strings.Contains(got.note, test.note) ||
				(test.note == "") != (got.note == "") {
				t.Errorf("uses %s, notes %q, %v; want %s", got.client.URL, got.note, err, test.want)
			}
		})
	}
}

func TestWhichCredentialsAreSent(t *testing.T) {
	const file = "api: http://safe:1\ntoken: secret\n"
	env := map[string]string{envAuth: "ann:pass:word"}
	own := filepath.Join(t.TempDir(), "admin-token")
	if err := os.WriteFile(own, []byte("own\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	runs := []runfile.Peer{{Name: "one", DataDir: "/1", API: "http://127.0.0.1:1", TokenFile: own},
		{Name: "two", DataDir: "/2", API: "http://127.0.0.1:2", TokenFile: "/absent"}}
	for name, test := range map[string]struct {
		flags                 Globals
		at                    testEnv
		token, user, password string
	}{
		"none":                   {Globals{}, testEnv{}, "", "", ""},
		"file, for its own peer": {Globals{}, testEnv{file: file}, "secret", "", ""},
		"file, for another peer": {Globals{api: "http://elsewhere:1"}, testEnv{file: file},
			"", "", ""},
		"file without an address": {Globals{api: "http://elsewhere:1"},
			testEnv{file: "auth: a:b\n"}, "", "a", "b"},
		"environment over file": {Globals{}, testEnv{env: env, file: file}, "", "ann",
			"pass:word"},
		"file of comments": {Globals{}, testEnv{file: "# token: x\n",
			env: map[string]string{envToken: "t\r\n"}}, "t", "", ""},
		"running peer": {Globals{}, testEnv{runs: runs}, "own", "", ""},
		"running peer with --api": {Globals{api: "127.0.0.1:1"}, testEnv{runs: runs},
			"own", "", ""},
		"unknown peer": {Globals{api: "http://127.0.0.1:3"}, testEnv{runs: runs},
			"", "", ""},
		"unreadable token file": {Globals{api: "http://127.0.0.1:2"}, testEnv{runs: runs},
			"", "", ""},
		"environment over peer": {Globals{}, testEnv{runs: runs, env: env}, "", "ann",
			"pass:word"},
		"flag over all": {Globals{token: "flag"}, testEnv{env: env, file: file},
			"flag", "", ""},
	} {
		t.Run(name, func(t *testing.T) {
			got, err := test.at.globals(t, test.flags).resolve(false)
			if err != nil || got.client.Token != test.token || got.client.User != test.user ||
				got.client.Password != test.password {
				t.Errorf("got %+v, %v", got.client, err)
			}
		})
	}
}

func TestTimeouts(t *testing.T) {
	at := testEnv{file: "timeout: 3s\n", env: map[string]string{envTimeout: "2s"}}
	for name, test := range map[string]struct {
		flags Globals
		at    testEnv
		want  time.Duration
	}{
		"flag":        {Globals{timeout: time.Second}, at, time.Second},
		"environment": {Globals{}, at, 2 * time.Second},
		"file":        {Globals{}, testEnv{file: at.file}, 3 * time.Second},
	} {
		if got, err := test.at.globals(t, test.flags).resolve(false); err != nil ||
			got.timeout != test.want {
			t.Errorf("%s: %s, %v", name, got.timeout, err)
		}
	}
}

// Invalid settings are usage errors that name the source.
func TestInvalidSettings(t *testing.T) {
	for name, test := range map[string]struct {
		flags Globals
		at    testEnv
		text  string
	}{
		"unknown key": {Globals{}, testEnv{file: "apy: x\n"}, "apy"},
		"readable by others": {Globals{}, testEnv{file: "token: x\n", mode: 0o644},
			"chmod 600"},
		"missing named file": {Globals{},
			testEnv{env: map[string]string{envFile: "/nonexistent"}}, "/nonexistent"},
		"user without password": {Globals{auth: "ann"}, testEnv{}, "user:password"},
		"two credentials":       {Globals{auth: "a:b", token: "c"}, testEnv{}, "choose one"},
		"bad time": {Globals{}, testEnv{env: map[string]string{envTimeout: "soon"}},
			envTimeout},
	} {
		_, err := test.at.globals(t, test.flags).resolve(false)
		if err == nil || !strings.Contains(err.Error(), test.text) || ExitCode(err) != ExitUsage {
			t.Errorf("%s: %v", name, err)
		}
	}
}
