package main

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/underlay/underlay/config"
)

// The peers of a development cluster get the exact values of the user's file.
func TestDevKeepsTexts(t *testing.T) {
	dir := t.TempDir()
	file := filepath.Join(dir, "user.yaml")
	if err := os.WriteFile(file, []byte("cluster: {slot: 010, tags: {zone: 1.10}, pin_workers: "+
		"3}\nipfs: {Pubsub: {Enabled: true}}\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	env := environment{lookup: func(name string) (string, bool) { return dir, name == "HOME" }}
	settings, err := (&devCluster{config: file, env: env}).givenSettings()
	if err != nil {
		t.Fatal(err)
	}
	p := newDevPeer(dir, 0, 0, "http://")
	if err := p.writeSettings(settings); err != nil {
		t.Fatal(err)
	}
	got, err := config.Load(config.LoadOptions{File: p.configFile(), Getenv: env.lookup})
	if err != nil || got.Cluster.Slot != "010" || got.Cluster.Tags["zone"] != "1.10" ||
		got.Cluster.PinWorkers != 3 {
		t.Errorf("slot %q, tags %v, %v", got.Cluster.Slot, got.Cluster.Tags, err)
	}
}
