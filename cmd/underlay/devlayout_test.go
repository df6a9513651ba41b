package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/underlay/underlay/cli"
	"github.com/underlay/underlay/config"
	"github.com/underlay/underlay/test/itest"
	"github.com/underlay/underlay/test/testkit"
)

// The peers of a development cluster get the exact values of the user's file.
func TestDevKeepsTexts(t *testing.T) {
	dir := t.TempDir()
	file := filepath.Join(dir, "user.yaml")
	if err := os.WriteFile(file, []byte("cluster: {slot: 010, tags: {zone: 1.10, '«a»': b}, "+
		"pin_workers: 3}\nipfs: {Pubsub: {Enabled: true}}\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	env := environment{lookup: func(name string) (string, bool) { return dir, name == "HOME" }}
	settings, err := (&devCluster{config: file, env: env}).givenSettings()
	testkit.Must(t, err)
	p := newDevPeer(dir, 0, 0, "http://")
	testkit.Must(t, p.writeSettings(settings))
	got, err := config.Load(config.LoadOptions{File: p.configFile(), Getenv: env.lookup})
	if err != nil || got.Cluster.Slot != "010" || got.Cluster.Tags["zone"] != "1.10" ||
		got.Cluster.Tags["«a»"] != "b" || got.Cluster.PinWorkers != 3 {
		t.Errorf("slot %q, tags %v, %v", got.Cluster.Slot, got.Cluster.Tags, err)
	}
}

// Bad copies and zones are refused before anything is written.
func TestDevRefusesImpossibleLayouts(t *testing.T) {
	for want, c := range map[string]devCluster{
		"--copies 4 needs --peers 4": {size: 3, copies: "4"},
		"not a number of copies":     {size: 3, copies: "0"},
		"from 0 to 3":                {size: 3, zones: 4},
		"from 0 to 5":                {size: 5, zones: -1},
	} {
		c.dir = filepath.Join(t.TempDir(), "cluster")
		c.env.lookup = func(name string) (string, bool) { return c.dir, name == "HOME" }
		err := c.prepare()
		if _, usage := errors.AsType[cli.UsageError](err); !usage ||
			!strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want wrong usage with %q", err, want)
		}
		if _, err := os.Stat(c.dir); err == nil {
			t.Errorf("%s: the directory was created", want)
		}
	}
}

// The peers may fill a workstation's disk further than a server's, unless the user sets a limit.
func TestDevStorageMax(t *testing.T) {
	for given, want := range map[string]string{
		"":                      "99%",
		"storage: {cache: 1GB}": "99%",
		"storage: {max: 90%}":   "90%",
		"storage.max: 2GB":      "2GB",
	} {
		dir := t.TempDir()
		file := filepath.Join(dir, "user.yaml")
		testkit.Must(t, os.WriteFile(file, []byte(given), 0o600))
		env := environment{lookup: func(name string) (string, bool) { return dir, name == "HOME" }}
		c := &devCluster{env: env, dir: dir, config: file, size: 1, basePort: itest.FreePorts(t)}
		testkit.Must(t, c.prepare())
		got, err := config.Load(config.LoadOptions{File: c.peers[0].configFile(), Getenv: env.lookup})
		if err != nil || got.Storage.Max != want {
			t.Errorf("with %q: storage.max is %q, want %q; %v", given, got.Storage.Max, want, err)
		}
	}
}

// The flags take precedence over the user's file, whose other tags stay.
func TestDevCopiesAndZones(t *testing.T) {
	dir := t.TempDir()
	file := filepath.Join(dir, "user.yaml")
	given := "cluster: {replication_min: 1, replication_max: 1, tags: {zone: x, rack: r}}\n"
	testkit.Must(t, os.WriteFile(file, []byte(given), 0o600))
	env := environment{lookup: func(name string) (string, bool) { return dir, name == "HOME" }}
	c := &devCluster{env: env, dir: dir, config: file, size: 5, copies: "2-3", zones: 3,
		basePort: itest.FreePorts(t)}
	testkit.Must(t, c.prepare())
	for n, zone := range []string{"zone1", "zone2", "zone3", "zone1", "zone2"} {
		conf, err := config.Load(config.LoadOptions{File: c.peers[n].configFile(), Getenv: env.lookup})
		testkit.Must(t, err)
		got := fmt.Sprint(conf.Cluster.ReplicationMin, conf.Cluster.ReplicationMax, conf.Cluster.Tags)
		if want := "2 3 map[rack:r zone:" + zone + "]"; got != want {
			t.Errorf("%s: got copies and tags %s, want %s", conf.Name, got, want)
		}
	}
}

// The secret reaches the peers from every source, and never replaces an existing cluster's secret.
func TestDevAppliesTheSecret(t *testing.T) {
	secret := strings.Repeat("ab", 32)
	secretFile := filepath.Join(testkit.TempTree(t, map[string]string{"s": secret + "\n"}), "s")
	for name, given := range map[string]struct{ file, variable, value string }{
		"in the file":        {file: "cluster: {secret: " + secret + "}"},
		"with a dotted key":  {file: "cluster.secret: " + secret},
		"in its own file":    {file: "cluster: {secret_file: " + secretFile + "}"},
		"in a variable":      {variable: "UNDERLAY_CLUSTER_SECRET", value: secret},
		"through a variable": {variable: "UNDERLAY_CLUSTER_SECRET_FILE", value: secretFile},
	} {
		dir := testkit.TempTree(t, map[string]string{"user.yaml": given.file})
		variables := map[string]string{"HOME": dir, given.variable: given.value}
		lookup := func(name string) (string, bool) { value, set := variables[name]; return value, set }
		c := devCluster{env: environment{lookup: lookup}, dir: dir, size: 1, basePort: itest.FreePorts(t)}
		if given.file != "" {
			c.config = filepath.Join(dir, "user.yaml")
		}
		again := c
		if err := c.prepare(); err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		conf, err := config.Load(config.LoadOptions{File: c.peers[0].configFile()})
		if err != nil || string(conf.Cluster.Secret) != secret {
			t.Errorf("%s: the peer has another secret, %v", name, err)
		}
		testkit.Must(t, os.WriteFile(filepath.Join(dir, "secret"), []byte(string(config.NewSecret())), 0o600))
		if err := again.prepare(); err == nil || !strings.Contains(err.Error(), "another secret") {
			t.Errorf("%s, in the directory of another cluster: %v", name, err)
		}
	}
}

// The peers get the settings in the environment, except for those that would make them collide.
func TestDevPassesTheEnvironment(t *testing.T) {
	passed := map[string]bool{"UNDERLAY_STORAGE_MAX=1GB": true, "UNDERLAY_CLUSTER_TAGS=rack=r": true,
		"UNDERLAY_API_LISTEN=:1": false, "UNDERLAY_DATA_DIR=/d": false,
		"UNDERLAY_PUBLIC_NETWORK=true": false, "UNDERLAY_CLUSTER_REPLICATION_MIN=1": false}
	for variable := range passed {
		name, value, _ := strings.Cut(variable, "=")
		t.Setenv(name, value)
	}
	var notes strings.Builder
	c := devCluster{env: environment{lookup: os.LookupEnv, stderr: &notes}, copies: "2"}
	if _, err := c.loadSettings(); err != nil {
		t.Fatal(err)
	}
	for variable, want := range passed {
		name, _, _ := strings.Cut(variable, "=")
		if slices.Contains(c.peerEnvironment(), variable) != want ||
			strings.Contains(notes.String(), name) == want {
			t.Errorf("%s: want passed %t; the notes are %q", name, want, &notes)
		}
	}
}
