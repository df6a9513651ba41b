package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/underlay/underlay/cli"
	"github.com/underlay/underlay/config"
)

// ownVariables lists the environment variables of the settings that the dev command or its flags
// decide for each peer.
func (c *devCluster) ownVariables() (names []string) {
	own := []string{"name", "data_dir", "public_network", "ipfs", "cluster.peers",
		"cluster.bootstrap_expect"}
	if c.copies != "" {
		own = append(own, "cluster.replication_min", "cluster.replication_max")
	}
	if c.zones > 0 {
		own = append(own, "cluster.tags")
	}
	for _, s := range config.Settings() {
		if slices.Contains(own, s.Path) || strings.HasSuffix(s.Path, "listen") {
			names = append(names, s.Env)
		}
	}
	return names
}

// loadSettings returns the user's settings from --config and the environment. It names the
// variables that do not apply.
func (c *devCluster) loadSettings() (config.Config, error) {
	own := c.ownVariables()
	for _, name := range own {
		if _, set := c.env.lookup(name); set {
			fmt.Fprintf(c.env.stderr, "underlay: ignoring %s, because \"dev\" decides this setting\n", name)
		}
	}
	conf, err := config.Load(config.LoadOptions{File: c.config,
		Getenv: func(name string) (string, bool) {
			if name == config.EnvFile || slices.Contains(own, name) {
				return "", false
			}
			return c.env.lookup(name)
		}})
	if err != nil {
		return conf, wrongSettings(err)
	}
	return conf, nil
}

// peerEnvironment returns this process's environment without the variables that would override the
// peers' own settings. Their files have the secret.
func (c *devCluster) peerEnvironment() []string {
	hidden := append(c.ownVariables(), "UNDERLAY_CLUSTER_SECRET", "UNDERLAY_CLUSTER_SECRET_FILE")
	return slices.DeleteFunc(os.Environ(), func(variable string) bool {
		name, _, _ := strings.Cut(variable, "=")
		return slices.Contains(hidden, name)
	})
}

// devSecret returns the secret of the cluster in dir. A new cluster gets the one in the settings,
// or a random one.
func devSecret(dir string, settings config.Cluster) (string, error) {
	given, err := settings.ReadSecret()
	if err != nil {
		return "", wrongSettings(err)
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return "", fmt.Errorf("make directory %s: %w", dir, err)
	}
	path := filepath.Join(dir, "secret")
	raw, err := os.ReadFile(path)
	switch stored := strings.TrimSpace(string(raw)); {
	case err == nil && given != "" && !strings.EqualFold(stored, string(given)):
		return "", cli.UsageError{Err: fmt.Errorf("the settings have another secret than %s; choose "+
			"another --dir, or remove cluster.secret from the settings", path)}
	case err == nil:
		return stored, nil
	case !errors.Is(err, os.ErrNotExist):
		return "", fmt.Errorf("read cluster secret: %w", err)
	}
	secret := string(given)
	if secret == "" {
		secret = string(config.NewSecret())
	}
	if err := os.WriteFile(path, []byte(secret), 0o600); err != nil {
		return "", fmt.Errorf("save cluster secret: %w", err)
	}
	return secret, nil
}
