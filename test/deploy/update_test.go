package deploy

import (
	"maps"
	"strings"
	"testing"
)

// TestStackUpdates adds peers to a stack and changes its certificate and machines. No update may
// replace an existing resource.
func TestStackUpdates(t *testing.T) {
	e := startEmulator(t)
	network := e.create("net", readTemplate(t, "network.yaml"), nil)
	tmpl := readTemplate(t, "cluster.yaml")
	params := map[string]string{
		"VpcId": network.outputs["VpcId"], "SubnetIds": network.outputs["SubnetIds"],
		"Zones":      network.outputs["Zones"],
		"PackageUrl": "https://example.org/underlay.deb", "PackageSha256": strings.Repeat("0", 64),
		"SecretParameter": "/underlay/secret", "CertificateArn": e.certificate(),
	}
	before := e.create("prod", tmpl, params)
	for _, c := range []struct {
		name   string
		params map[string]string
		adds   []string
	}{
		{"a fourth peer", map[string]string{"Peers": "4"}, []string{"SlotD", "VolumeD"}},
		{"two more peers", map[string]string{"Peers": "6"},
			[]string{"SlotE", "VolumeE", "SlotF", "VolumeF"}},
		{"another certificate", map[string]string{"CertificateArn": e.certificate()}, nil},
		{"other machines", map[string]string{"InstanceType": "m7i.large", "Renewal": "2"}, nil},
	} {
		t.Run(c.name, func(t *testing.T) {
			maps.Copy(params, c.params)
			after := e.update("prod", tmpl, params)
			for name, id := range before.resources {
				if after.resources[name] != id {
					t.Errorf("%s was replaced: got %s, want %s", name, after.resources[name], id)
				}
			}
			for _, name := range c.adds {
				if after.resources[name] == "" {
					t.Errorf("%s was not created", name)
				}
			}
			if want := len(before.resources) + len(c.adds); len(after.resources) != want {
				t.Errorf("got %d resources, want %d", len(after.resources), want)
			}
			before = after
		})
	}
}
