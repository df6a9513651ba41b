package config

import (
	"fmt"
	"strings"
	"testing"

	kubo "github.com/ipfs/kubo/config"
)

// loadNode returns the settings of a file, and the node's configuration with them.
func loadNode(t *testing.T, text string) (Config, *kubo.Config) {
	t.Helper()
	c, err := loadFile(t, text)
	node := kuboDefault(t)
	if err == nil {
		err = MergeIPFS(node, c.IPFS)
	}
	if err != nil {
		t.Fatalf("%s: %v", text, err)
	}
	return c, node
}

func wantWarning(t *testing.T, input string, got []*Fault, want string) {
	t.Helper()
	if want == "" && len(got) > 0 ||
		want != "" && (len(got) != 1 || !strings.Contains(got[0].Error(), want)) {
		t.Errorf("%s: the warnings are %v, want %q", input, got, want)
	}
}

// Every value is accepted. It is in force, or gets a warning.
func TestLimitsFromKubo(t *testing.T) {
	const (
		defaults = "30s 6h0m0s 1024"
		longest  = "2562047h0m0s"
	)
	for _, c := range []struct{ kubos, ours, want, warning string }{
		{"", "", defaults, ""},
		{"RetrievalTimeout: 2s", "", "2s 6h0m0s 1024", ""},
		{"RetrievalTimeout: 1ns", "", "1ns 6h0m0s 1024", ""},
		{"RetrievalTimeout: null", "", defaults, ""},
		{"RetrievalTimeout: 0s", "", defaults, "like gateway.retrieval_timeout, it must be"},
		{"RetrievalTimeout: -1s", "", defaults, "like gateway.retrieval_timeout, it must be"},
		{"RetrievalTimeout: " + longest, "", defaults, "must be below 1m0s"},
		{"RetrievalTimeout: 2s", "retrieval_timeout: 30s", defaults, "retrieval_timeout overrides"},
		{"RetrievalTimeout: 2s", "retrieval_timeout: 2s", "2s 6h0m0s 1024", ""},
		{"RetrievalTimeout: 30s", "retrieval_timeout: 5s", "5s 6h0m0s 1024", ""},
		{"MaxRequestDuration: 1h", "", "30s 1h0m0s 1024", ""},
		{"MaxRequestDuration: " + longest, "", "30s " + longest + " 1024", ""},
		{"MaxRequestDuration: 0s", "", defaults, ""},
		{"MaxRequestDuration: -1s", "", defaults, "like gateway.max_request_duration"},
		{"MaxRequestDuration: 2s", "max_request_duration: 6h", defaults, "duration overrides"},
		{"MaxConcurrentRequests: 7", "", "30s 6h0m0s 7", ""},
		{"MaxConcurrentRequests: 0", "", "30s 6h0m0s 0", ""},
		{"MaxConcurrentRequests: 2000000000", "", "30s 6h0m0s 2000000000", ""},
		{"MaxConcurrentRequests: -1", "", defaults, "like gateway.max_concurrent_requests"},
		{"MaxConcurrentRequests: 7", "max_concurrent_requests: 1024", defaults, "requests overrides"},
		{"MaxConcurrentRequests: 7", "max_concurrent_requests: 0", "30s 6h0m0s 0", ""},
		{"MaxRangeRequestFileSize: 1MB", "", defaults, ""},
		{"MaxRangeRequestFileSize: 1MB", "max_range_file_size: 5", defaults, "size overrides"},
	} {
		text := fmt.Sprintf("{ipfs: {Gateway: {%s}}, gateway: {%s}}", c.kubos, c.ours)
		conf, node := loadNode(t, text)
		l := conf.GatewayLimits(node)
		got := fmt.Sprint(l.RetrievalTimeout, l.MaxRequestDuration, l.MaxConcurrentRequests)
		if got != c.want {
			t.Errorf("%s: the limits are %s, want %s", text, got, c.want)
		}
		wantWarning(t, text, conf.IPFSWarnings(node), c.warning)
	}
}

func TestIPFSWarnings(t *testing.T) {
	const others = "\ngateway: {hosts: {'*': {kind: deserialised}}}"
	for _, c := range []struct{ text, want string }{
		{"ipfs: {Datastore.GCPeriod: 5m}", "storage.max"},
		{"ipfs: {Datastore: {GCPeriod: 1h, StorageGCWatermark: 90}}", ""},
		{"ipfs: {Internal: {ShutdownTimeout: 12h, MFSNoFlushLimit: 256}}", ""},
		{"ipfs: {AutoConf.URL: '" + kubo.DefaultAutoConfURL + "'}", ""},
		{"ipfs: {AutoConf.RefreshInterval: 24h, Plugins.Plugins: {}}", ""},
		{"ipfs: {Datastore.BlockKeyCacheSize: 9}", "ipfs.Datastore.Spec"},
		{"ipfs: {Datastore.BloomFilterSize: 9}", "ipfs.Datastore.Spec"},
		{"ipfs: {Datastore.WriteThrough: false}", "ipfs.Datastore.Spec"},
		{"ipfs: {Datastore: {BlockKeyCacheSize: 9, BloomFilterSize: 9, Spec: {type: mem}}}", ""},
		{"ipfs: {Gateway.RootRedirect: /a}", ""},
		{"ipfs: {Gateway.RootRedirect: /a}\ngateway: {root_redirect: /b}", "root_redirect"},
		{"ipfs: {Gateway.RootRedirect: /a}\ngateway: {landing_page: /b}", "landing_page"},
		{"ipfs: {Gateway.ExposeRoutingAPI: false}\ngateway: {routing_api: true}", "routing_api"},
		{"ipfs: {Gateway.NoDNSLink: true}", ""},
		{"ipfs: {Gateway.NoDNSLink: true}" + others, "gateway.hosts"},
		{"ipfs: {Gateway.DeserializedResponses: false}" + others, "gateway.hosts"},
		{"ipfs: {Gateway: {PublicGateways: {a.test: {Paths: [/ipfs]}, b.test: {}}}}\n" +
			"gateway: {hosts: {a.test: {kind: trustless}}}", "PublicGateways.a.test"},
	} {
		text, want := c.text, c.want
		conf, node := loadNode(t, text)
		wantWarning(t, text, conf.IPFSWarnings(node), want)
		withoutNode, err := conf.IPFSWarningsWith(nil)
		if err != nil {
			t.Fatal(err)
		}
		wantWarning(t, text, withoutNode, want)
	}
}

func TestProfilesCauseNoWarning(t *testing.T) {
	for name, profile := range kubo.Profiles {
		if name == "randomports" { // it opens a listener
			continue
		}
		node := kuboDefault(t)
		if err := profile.Transform(node); err != nil {
			t.Fatal(err)
		}
		wantWarning(t, name, Default(nil).IPFSWarnings(node), "")
	}
}

func TestReviewKubo(t *testing.T) {
	file, err := kubo.ToMap(kuboDefault(t))
	if err != nil {
		t.Fatal(err)
	}
	_, node := loadNode(t, "ipfs: {Pubsub.Enabled: true}")
	if warnings, differing := ReviewKubo(file, node); len(warnings)+len(differing) > 0 {
		t.Errorf("a new repository: %v, %v", warnings, differing)
	}
	overlay(file, fromYAML(t, "{Pubsub: {Enabled: true}, Gateway: {NoFetch: true, Writable: true}, "+
		"Reprovider: {Interval: 1h}, API: {Authorizations: {a: {AuthSecret: b}}}, Swarm: 5}"), pathIPFS)
	warnings, differing := ReviewKubo(file, node)
	if len(warnings) != 1 || !strings.Contains(warnings["Reprovider"], "ipfs.Provide") ||
		fmt.Sprint(differing) != "[API.Authorizations Gateway.NoFetch]" {
		t.Errorf("got %v, %v", warnings, differing)
	}
}
