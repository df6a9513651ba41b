package config

import (
	"fmt"
	"strings"
	"testing"

	kubo "github.com/ipfs/kubo/config"

	"github.com/underlay/underlay/test/testkit"
)

func TestVolunteerDefaults(t *testing.T) {
	const volunteer = "true roots autoclient false"
	for name, tt := range map[string]struct{ file, variable, flags, want string }{
		"no volunteer": {want: "false - - default"},
		"flag":         {flags: "--mirror a.test --mirror-part 2/5", want: volunteer},
		"variable":     {variable: "a.test", want: volunteer},
		"file":         {file: "mirror.source: a.test", want: volunteer},
		"emptied":      {file: "mirror.source: a.test", flags: "--mirror=", want: "false - - default"},
		"private":      {flags: "--mirror a.test --public-network=false", want: "true roots - false"},
		"other settings of kubo": {variable: "a.test", want: volunteer,
			file: "ipfs: {Provide: {Enabled: true}, Swarm: null, Routing: {}}"},
		"explicit settings": {variable: "a.test", want: "false all - true",
			file:  "gateway.pinned_only: false\nipfs: {Provide: {Strategy: all}, Routing.Type: null}",
			flags: "--ipfs Swarm.RelayService.Enabled=true"},
	} {
		t.Run(name, func(t *testing.T) {
			vars := make(map[string]string)
			if tt.variable != "" {
				vars["UNDERLAY_MIRROR_SOURCE"] = tt.variable
			}
			c, err := Load(LoadOptions{File: writeFile(t, tt.file), Getenv: env(vars),
				Flags: flags(t, strings.Fields(tt.flags)...)})
			testkit.Must(t, err)
			var node kubo.Config
			testkit.Must(t, MergeIPFS(&node, c.IPFS))
			got := fmt.Sprintln(c.Gateway.PinnedOnly, node.Provide.Strategy.WithDefault("-"),
				node.Routing.Type.WithDefault("-"), node.Swarm.RelayService.Enabled)
			if got != tt.want+"\n" {
				t.Errorf("got %q, want %q", got, tt.want)
			}
		})
	}
}

func TestMirrorPartNeedsSource(t *testing.T) {
	_, err := loadFile(t, "mirror.part: 2/5")
	if err == nil || !strings.Contains(err.Error(), "needs mirror.source") {
		t.Errorf("got %v", err)
	}
}
