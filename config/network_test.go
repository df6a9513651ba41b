package config

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestDefaultOfPublicNetwork(t *testing.T) {
	const (
		private = `{"AutoConf": {"Enabled": false}, "Routing": {"LoopbackAddressesOnLanDHT": true}}`
		public  = `{"AutoConf": {"Enabled": false}, "Routing": {}}`
	)
	for name, c := range map[string]struct {
		file, content string // in the data directory
		public        bool
	}{
		"a new peer":                    {"other", "", true},
		"a public peer":                 {"ipfs/config", public, true},
		"a private peer":                {PrivateMarker, "", false},
		"a private peer without marker": {"ipfs/config", private, false},
		"a swarm key":                   {"ipfs/swarm.key", "", false},
	} {
		dir := t.TempDir()
		if err := os.Mkdir(filepath.Join(dir, "ipfs"), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(dir, c.file), []byte(c.content), 0o600); err != nil {
			t.Fatal(err)
		}
		for setting, want := range map[string]bool{"": c.public, "true": true, "false": false} {
			vars := map[string]string{"UNDERLAY_DATA_DIR": dir, "UNDERLAY_MIRROR_SOURCE": "a.test"}
			if setting != "" {
				vars["UNDERLAY_PUBLIC_NETWORK"] = setting
			}
			got, err := Load(LoadOptions{Getenv: env(vars)})
			// A volunteer's type of routing asks the public routers.
			routers := strings.Contains(fmt.Sprint(got.IPFS["Routing"]), "autoclient")
			if err != nil || got.PublicNetwork != want || routers != want {
				t.Errorf("%s, setting %q: public %t, public routers %t, %v; want %t", name, setting,
					got.PublicNetwork, routers, err, want)
			}
		}
	}
}
