package config

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	kubo "github.com/ipfs/kubo/config"
)

// ipfsFaults checks settings as the start of a peer does.
func ipfsFaults(settings map[string]any) error {
	var fs faults
	checkIPFS(&fs, pathIPFS, settings)
	return fs.err()
}

func TestValuesAreReadAsKuboWill(t *testing.T) {
	const id = "12D3KooWD3eckifWpRn9wQpMG9R9hX3sD158z7EqHWmweQAJU5SA"
	methods := "Routing:\n  Type: custom\n  Methods:\n"
	for _, method := range kubo.MethodNameList {
		methods += fmt.Sprintf("    %s: {RouterName: a}\n", method)
	}
	methods += "  Routers:\n    a: "
	for text, want := range map[string]string{
		"Datastore.StorageMax: 10 gigabytes":              "StorageMax: must be a size",
		"Datastore.StorageMax: 10,5GB":                    "with a point for decimals",
		"Datastore.StorageMax: 0,500 TB":                  "with a point for decimals",
		"Swarm.ResourceMgr.MaxMemory: 1,5GiB":             "MaxMemory: must be a size",
		"HTTPRetrieval.MaxBlockSize: 1,5MiB":              "MaxBlockSize: must be a size",
		"Datastore.StorageMax: 1,000 GB":                  "",
		"Datastore.StorageMax: 10.5GiB":                   "",
		"Swarm.ResourceMgr.MaxMemory: lots":               "MaxMemory: must be a size",
		"Datastore: {Typo: 1, StorageMax: x}":             "StorageMax: must be a size",
		"Datastore.GCPeriod: 1d":                          "GCPeriod: must be a duration",
		"Bootstrap: [auto, /ip4/192.0.2.1/tcp/1]":         "Bootstrap: entry 2 must be",
		"Bootstrap: [/dnsaddr/a.example/p2p/" + id + "]":  "",
		"Swarm.AddrFilters: [10.0.0.0/8]":                 "AddrFilters: must be a network",
		"Swarm.AddrFilters: [/ip4/10.0.0.0/ipcidr/8]":     "",
		"Swarm.ResourceMgr.Allowlist: [/p2p/" + id + "]":  "Allowlist: must be",
		"Swarm.ResourceMgr.Allowlist: [/ip4/192.0.2.1]":   "",
		"DNS.Resolvers: {eth: 'https://a.example/dns'}":   "ends with a dot",
		"DNS.Resolvers: {eth.: '', .: auto}":              "",
		"API.Authorizations.a: {AuthSecret: 'me:word'}":   "AuthSecret: must be a token",
		"Datastore.BloomFilterSize: -1":                   "must not be negative",
		"Swarm.ConnMgr.SilencePeriod: 0s":                 "must be above 0",
		"Internal.BackupBootstrapInterval: 0s":            "must be above 0",
		"Ipns.RecordLifetime: 1h":                         "at least ipfs.Ipns.RepublishPeriod",
		"Ipns: {RecordLifetime: 1h, RepublishPeriod: 1h}": "",
		"Routing.Type: custom":                            "is missing from Routing.Methods",

		methods + "{Type: http, Parameters: {Endpoint: 'https://a.example'}}":  "",
		methods + "{Type: http, Parameters: {Endpoint: a.example}}":            "must be a URL",
		methods + "{Type: parallel, Parameters: {Routers: [{RouterName: a}]}}": "contains itself",
		methods + "{Type: parallel, Parameters: {Routers: [{RouterName: b}]}}": "Routers lacks",
	} {
		err := ipfsFaults(fromYAML(t, text))
		if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", text, err, want)
		}
	}
}

// Each text among kubo's settings has a check, unless any text is valid there. A new version of
// kubo fails this test until somebody has decided about its new settings.
func TestEveryTextOfKuboIsChecked(t *testing.T) {
	free := []string{
		"API.Authorizations.*.AllowedPaths", "API.HTTPHeaders.*", "AutoTLS.DomainSuffix",
		"AutoTLS.RegistrationToken", "HTTPRetrieval.Allowlist", "HTTPRetrieval.Denylist",
		"Pinning.RemoteServices.*.API.Key", "Pinning.RemoteServices.*.Policies.MFS.PinName",
		"Routing.Methods.*.RouterName", "Version.AgentSuffix",
		// The embedded node does not read these.
		"Datastore.Path", "Datastore.Type", "Gateway.", "Migration.", "Mounts.",
	}
	var walk func(typ reflect.Type, path string, wrap func(any) any)
	walk = func(typ reflect.Type, path string, wrap func(any) any) {
		switch typ = deref(typ); {
		case typ.Kind() == reflect.String, typ == reflect.TypeFor[kubo.OptionalString]():
			isFree := slices.ContainsFunc(free, func(f string) bool {
				return strings.HasPrefix(path, "."+f)
			})
			if !isFree && ipfsFaults(wrap("not: valid").(map[string]any)) == nil {
				t.Errorf("%s accepts any text", path)
			}
		case isLeaf(typ):
		case typ.Kind() == reflect.Struct:
			for _, f := range reflect.VisibleFields(typ) {
				if f.IsExported() && !f.Anonymous {
					walk(f.Type, path+"."+f.Name, func(v any) any { return wrap(map[string]any{f.Name: v}) })
				}
			}
		case typ.Kind() == reflect.Map:
			walk(typ.Elem(), path+".*", func(v any) any { return wrap(map[string]any{"a.": v}) })
		case typ.Kind() == reflect.Slice:
			walk(typ.Elem(), path, func(v any) any { return wrap([]any{v}) })
		}
	}
	walk(reflect.TypeFor[kubo.Config](), "", func(v any) any { return v })
}

func TestProfilesOfKuboHaveNoFault(t *testing.T) {
	for name, profile := range kubo.Profiles {
		c, err := kubo.InitWithIdentity(kubo.Identity{})
		if err == nil {
			err = profile.Transform(c)
		}
		if faults := CheckIPFSValues(c); err != nil || len(faults) > 0 {
			t.Errorf("%s: %v, %v", name, err, faults)
		}
	}
}
