package config

import (
	"bytes"
	"strings"
	"testing"

	kuboconfig "github.com/ipfs/kubo/config"
)

// gateway.routing_api has three states in every source, and in the files that are written.
func TestOptionalBoolean(t *testing.T) {
	for name, tt := range map[string]struct {
		file, env, flag string
		want            kuboconfig.Flag
		written         string
	}{
		"unset":       {want: kuboconfig.Default, written: `""`},
		"empty":       {file: `""`, want: kuboconfig.Default, written: `""`},
		"true":        {file: "true", want: kuboconfig.True, written: "true"},
		"false":       {file: "false", want: kuboconfig.False, written: "false"},
		"environment": {file: "true", env: "0", want: kuboconfig.False, written: "false"},
		"flag alone":  {flag: "--gateway-routing-api", want: kuboconfig.True, written: "true"},
		"flag, false": {flag: "--gateway-routing-api=false", want: kuboconfig.False, written: "false"},
	} {
		t.Run(name, func(t *testing.T) {
			vars := make(map[string]string)
			if tt.env != "" {
				vars["UNDERLAY_GATEWAY_ROUTING_API"] = tt.env
			}
			o := LoadOptions{Getenv: env(vars), Flags: flags(t, strings.Fields(tt.flag)...)}
			if tt.file != "" {
				o.File = writeFile(t, "gateway: {routing_api: "+tt.file+"}\n")
			}
			c, err := Load(o)
			if err != nil || c.Gateway.RoutingAPI != tt.want {
				t.Fatalf("got %v, %v, want %v", c.Gateway.RoutingAPI, err, tt.want)
			}
			var printed bytes.Buffer
			want := "routing_api: " + tt.written + "\n"
			if err := c.WriteYAML(&printed); err != nil || !strings.Contains(printed.String(), want) {
				t.Errorf("the printed settings lack %q: %v", want, err)
			}
			exported, err := c.Export()
			if err != nil || bytes.Contains(exported, []byte(want)) == (name == "unset") {
				t.Errorf("got the export %q, %v", exported, err)
			}
		})
	}
	const want = "gateway.routing_api: must be true, false or empty"
	if _, err := loadFile(t, "gateway: {routing_api: own}"); err == nil ||
		!strings.Contains(err.Error(), want) {
		t.Errorf("got %v, want %q", err, want)
	}
}
