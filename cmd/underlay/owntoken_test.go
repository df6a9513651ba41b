package main

import (
	"bytes"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/underlay/underlay/config"
	"github.com/underlay/underlay/test/testkit"
)

// A peer that requires a token creates one at its first start, in a private file.
func TestOwnToken(t *testing.T) {
	conf := config.Config{DataDir: t.TempDir()}
	conf.API.RequireToken = true
	var first config.Secret
	for range 2 {
		files, err := readTokens(conf)
		testkit.Must(t, err)
		testkit.Must(t, files.createAdmin(conf))
		if len(files.admin) != 64 || first != "" && files.admin != first {
			t.Errorf("the token is %q, and was %q", files.admin, first)
		}
		first = files.admin
	}
	if info, err := os.Stat(ownTokenFile(conf)); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("the file: %v, %v", info.Mode(), err)
	}
}

// The log warns of exactly the files with secrets that other users can read.
func TestWarnOfOpenSecrets(t *testing.T) {
	const token = "api: {admin_token: 0123456789abcdef0123456789abcdef}"
	for name, c := range map[string]struct {
		settings string
		mode     os.FileMode // of the settings
		open     []string
	}{
		"all closed":  {token, 0o600, nil},
		"for a group": {token, 0o640, nil},
		"settings":    {token, 0o644, []string{"underlay.yaml"}},
		"kubo's secrets": {"ipfs: {API: {Authorizations: {a: {AuthSecret: 'bearer:x'}}}}", 0o644,
			[]string{"underlay.yaml"}},
		"no secret in them":    {"name: one", 0o644, nil},
		"the cluster's secret": {"cluster: {secret_file: DIR/open}", 0o644, []string{"open"}},
		"a closed file":        {"cluster: {secret_file: DIR/closed}", 0o644, nil},
		"in a closed folder":   {"cluster: {secret_file: DIR/folder/open}", 0o644, nil},
		"tokens and keys": {"api: {admin_token_file: DIR/open, metrics_token_file: DIR/open2, " +
			"tls_cert: DIR/closed, tls_key: DIR/open3}", 0o644, []string{"open", "open2", "open3"}},
	} {
		t.Run(name, func(t *testing.T) {
			// The test's own directories are closed to others.
			dir, err := os.MkdirTemp("/tmp", "underlay-test-")
			testkit.Must(t, err)
			t.Cleanup(func() { os.RemoveAll(dir) })
			write := func(path, text string, mode os.FileMode) {
				testkit.Must(t, os.WriteFile(filepath.Join(dir, path), []byte(text), mode))
			}
			testkit.Must(t, os.Chmod(dir, 0o755))
			testkit.Must(t, os.Mkdir(filepath.Join(dir, "folder"), 0o700))
			for path, mode := range map[string]os.FileMode{"open": 0o644, "open2": 0o644, "open3": 0o604,
				"closed": 0o600, "folder/open": 0o644} {
				write(path, "x", mode)
			}
			write("underlay.yaml", strings.ReplaceAll(c.settings, "DIR", dir), c.mode)
			conf, err := config.Load(config.LoadOptions{File: filepath.Join(dir, "underlay.yaml"),
				Getenv: func(name string) (string, bool) { return dir, name == "HOME" }})
			testkit.Must(t, err)
			var log bytes.Buffer
			warnOfOpenSecrets(conf, slog.New(slog.NewTextHandler(&log, nil)))
			for _, path := range []string{"underlay.yaml", "open", "open2", "open3", "closed",
				"folder/open"} {
				named := strings.Contains(log.String(), "file="+filepath.Join(dir, path)+"\n")
				want := false
				for _, open := range c.open {
					want = want || open == path
				}
				if named != want {
					t.Errorf("%s is named: %t, want %t\n%s", path, named, want, &log)
				}
			}
		})
	}
}
