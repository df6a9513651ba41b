package main

import (
	"strings"
	"testing"

	"github.com/underlay/underlay/config"
	"github.com/underlay/underlay/test/testkit"
)

// Only a new peer that would join the public network refuses the variables of kubo's image.
func TestKuboVariables(t *testing.T) {
	const refused, warned, silent = "refused", "warned", "silent"
	for _, c := range []struct {
		variable, file string // the file is in the data directory
		public         bool
		want           string
	}{
		{"IPFS_SWARM_KEY=hush", "", true, refused},
		{"IPFS_SWARM_KEY_FILE=/key", "", true, refused},
		{"IPFS_SWARM_KEY=hush", "cluster/identity.json", true, refused},
		{"IPFS_SWARM_KEY=hush", "", false, warned},
		{"IPFS_SWARM_KEY=hush", "ipfs/swarm.key", true, warned},
		{"IPFS_SWARM_KEY_FILE=/key", "cluster/log/meta", true, warned},
		{"IPFS_PROFILE=server", "", true, warned},
		{"IPFS_SWARM_KEY=", "", true, silent},
	} {
		files := make(map[string]string)
		if c.file != "" {
			files[c.file] = ""
		}
		name, value, _ := strings.Cut(c.variable, "=")
		var warnings strings.Builder
		env := environment{stderr: &warnings, lookup: func(wanted string) (string, bool) {
			return map[string]string{name: value}[wanted], wanted == name
		}}
		got, text := silent, ""
		conf := config.Config{DataDir: testkit.TempTree(t, files), PublicNetwork: c.public}
		if err := env.checkKuboVariables(conf); err != nil {
			got, text = refused, err.Error()
		} else if warnings.Len() > 0 {
			got, text = warned, warnings.String()
		}
		if got != c.want || strings.Contains(text, "hush") ||
			got != silent && !strings.Contains(text, name+" has no effect") {
			t.Errorf("%+v: got it %s with %q", c, got, text)
		}
	}
}
