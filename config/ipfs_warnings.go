package config

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"

	kubo "github.com/ipfs/kubo/config"

	"github.com/underlay/underlay/internal/gatewayconf"
)

// IPFSWarnings lists the values in a node's configuration that have no effect in a peer with these
// settings. Each names the alternative. A default gets no warning.
func (c Config) IPFSWarnings(node *kubo.Config) []*Fault {
	tree, _ := kubo.ToMap(node) // it was decoded from JSON
	_, overridden := c.gatewayLimits(node.Gateway)
	fs := slices.Concat(ignoredIn(tree), overridden, c.overriddenRules(node.Gateway),
		c.unusedCaches(node.Datastore))
	fs.locate(c.sources)
	return fs
}

// unusedCaches warns of kubo's caches of keys, which are off above the peer's own block store.
func (c Config) unusedCaches(d kubo.Datastore) (fs faults) {
	if valueAt(c.IPFS, "Datastore.Spec") != nil {
		return nil
	}
	const why = "has no effect without ipfs.Datastore.Spec: the peer's own block store has an index"
	if size := d.BlockKeyCacheSize.WithDefault(0); size != 0 && size != kubo.DefaultBlockKeyCacheSize {
		fs.add("ipfs.Datastore.BlockKeyCacheSize", why)
		fs.causedBy(size)
	}
	if d.BloomFilterSize != 0 {
		fs.add("ipfs.Datastore.BloomFilterSize", why)
		fs.causedBy(d.BloomFilterSize)
	}
	if d.WriteThrough == kubo.False {
		fs.add("ipfs.Datastore.WriteThrough", why)
		fs.causedBy(false)
	}
	return fs
}

// IPFSWarningsWith is IPFSWarnings without a node. shared has the settings that were made through
// the API, in the form of kubo's file, and may be nil. Invalid settings are left out.
func (c Config) IPFSWarningsWith(shared map[string]any) ([]*Fault, error) {
	node, err := kubo.FromMap(shared)
	if err != nil {
		return nil, fmt.Errorf("decode the settings made through the API: %w", err)
	}
	node, _ = mergeIPFS(node, c.IPFS) // Load reports the faults
	return c.IPFSWarnings(node), nil
}

// ReviewKubo examines the configuration file of a stock kubo, of any release. It returns, by path,
// a warning for each value that would have no effect in a peer. It also returns the paths of the
// values that would apply, and that differ from both kubo's defaults and those of the peer's node.
func ReviewKubo(file map[string]any,
	node *kubo.Config) (warnings map[string]string, differing []string) {
	warnings = make(map[string]string)
	for _, f := range ignoredIn(file) {
		warnings[strings.TrimPrefix(f.Setting, pathIPFS+".")] = f.Problem
	}
	initial, _ := kubo.InitWithIdentity(kubo.Identity{}) // never fails
	defaults, _ := kubo.ToMap(initial)
	own, _ := kubo.ToMap(node)
	for _, f := range kuboFields() {
		path, _, _ := strings.Cut(f.path, ".*")
		value := valueAt(file, path)
		if f.verdict == applied && !isEmpty(value) && !slices.Contains(differing, path) &&
			!reflect.DeepEqual(value, valueAt(defaults, path)) &&
			!reflect.DeepEqual(value, valueAt(own, path)) {
			differing = append(differing, path)
		}
	}
	return warnings, differing
}

// ignoredIn returns a warning for each value that nothing reads. tree has the form of kubo's file.
func ignoredIn(tree map[string]any) (fs faults) {
	for _, f := range kuboFields() {
		if f.verdict != ignored && f.verdict != renamed {
			continue
		}
		value := valueAt(tree, f.path)
		if !isEmpty(value) && !slices.Contains(f.quiet, fmt.Sprint(value)) {
			fs.add(pathIPFS+"."+f.path, "%s", f.note)
			fs.causedBy(value)
		}
	}
	return fs
}

// valueAt returns the value at a dotted path of nested settings, or nil.
func valueAt(tree map[string]any, path string) any {
	name, rest, nested := strings.Cut(path, ".")
	if !nested {
		return tree[name]
	}
	below, _ := tree[name].(map[string]any)
	return valueAt(below, rest)
}

// isEmpty reports whether a JSON value has nothing but null, empty text and empty lists.
func isEmpty(value any) bool {
	switch v := value.(type) {
	case map[string]any:
		for _, member := range v {
			if !isEmpty(member) {
				return false
			}
		}
		return true
	case []any:
		return len(v) == 0
	}
	return value == nil || value == ""
}

// GatewayLimits returns the limits of the gateway. A setting in the node's section Gateway replaces
// the default of its equivalent, but not an explicit value.
func (c Config) GatewayLimits(node *kubo.Config) gatewayconf.Limits {
	limits, _ := c.gatewayLimits(node.Gateway)
	return limits
}

// gatewayLimits also returns a warning for each of kubo's limits that is not in force.
func (c Config) gatewayLimits(gw kubo.Gateway) (gatewayconf.Limits, faults) {
	l := c.Gateway.Limits
	var fs faults
	if !gw.RetrievalTimeout.IsDefault() {
		kuboLimit[time.Duration]{"RetrievalTimeout", gw.RetrievalTimeout.WithDefault(0),
			kubo.DefaultRetrievalTimeout, "gateway.retrieval_timeout", checkRetrievalTimeout,
		}.apply(c, &l.RetrievalTimeout, &fs)
	}
	if d := gw.MaxRequestDuration.WithDefault(0); d != 0 { // 0 asks for the default
		kuboLimit[time.Duration]{"MaxRequestDuration", d, kubo.DefaultMaxRequestDuration,
			"gateway.max_request_duration", checkPositive}.apply(c, &l.MaxRequestDuration, &fs)
	}
	// The gateway reads kubo's value itself for the next two, if its own is 0.
	if !gw.MaxConcurrentRequests.IsDefault() && l.MaxConcurrentRequests != 0 {
		kuboLimit[int]{"MaxConcurrentRequests", int(gw.MaxConcurrentRequests.WithDefault(0)),
			kubo.DefaultMaxConcurrentRequests, "gateway.max_concurrent_requests", atLeast(0),
		}.apply(c, &l.MaxConcurrentRequests, &fs)
	}
	if size := gw.MaxRangeRequestFileSize.WithDefault(0); size != 0 && l.MaxRangeFileSize != 0 &&
		size != uint64(l.MaxRangeFileSize) {
		fs.override("MaxRangeRequestFileSize", "gateway.max_range_file_size", size)
	}
	return l, fs
}

// kuboLimit is an explicit limit in kubo's section Gateway.
type kuboLimit[T comparable] struct {
	name       string
	value, def T
	ours       string   // the path of the equivalent setting
	valid      check[T] // of that setting
}

// apply replaces the value of the equivalent setting, or adds a warning.
func (k kuboLimit[T]) apply(c Config, limit *T, fs *faults) {
	var invalid faults
	k.valid(&invalid, k.ours, k.value)
	switch explicit := sourceOf(c.sources, k.ours) != ""; {
	case explicit && (k.value == *limit || k.value == k.def):
	case explicit:
		fs.override(k.name, k.ours, k.value)
	case len(invalid) > 0:
		fs.add("ipfs.Gateway."+k.name, "has no effect: like %s, it %s", k.ours, invalid[0].Problem)
		fs.causedBy(k.value)
	default:
		*limit = k.value
	}
}

// override warns that a setting of the peer takes precedence over one in kubo's section Gateway.
func (fs *faults) override(name, ours string, value any) {
	fs.add("ipfs.Gateway."+name, "has no effect: %s overrides it", ours)
	fs.causedBy(value)
}

// overriddenRules warns of the other values in kubo's section Gateway that the peer's settings
// override.
func (c Config) overriddenRules(gw kubo.Gateway) (fs faults) {
	g := c.Gateway
	switch {
	case gw.RootRedirect == "":
	case g.LandingPage != "":
		fs.override("RootRedirect", "gateway.landing_page", gw.RootRedirect)
	case g.RootRedirect != "" && g.RootRedirect != gw.RootRedirect:
		fs.override("RootRedirect", "gateway.root_redirect", gw.RootRedirect)
	}
	if gw.ExposeRoutingAPI == kubo.False && g.RoutingAPI == kubo.True {
		fs.override("ExposeRoutingAPI", "gateway.routing_api", false)
	}
	for _, name := range sortedKeys(gw.PublicGateways) {
		if _, ours := g.Hosts[name]; ours && name != gatewayconf.OtherHosts {
			fs.override("PublicGateways."+name, "gateway.hosts", name)
		}
	}
	const entry = "the entry * of gateway.hosts"
	others, ours := g.Hosts[gatewayconf.OtherHosts]
	if ours && gw.NoDNSLink && others.ServesDNSLink() {
		fs.override("NoDNSLink", entry, true)
	}
	if ours && gw.DeserializedResponses == kubo.False && others.ServesPaths() &&
		others.Kind != gatewayconf.Trustless {
		fs.override("DeserializedResponses", entry, false)
	}
	return fs
}
