package config

import (
	"cmp"
	"encoding/json"
	"slices"
	"time"

	"github.com/ipfs/boxo/ipns"
	"github.com/ipfs/boxo/namesys/republisher"
	kubo "github.com/ipfs/kubo/config"
)

// checkNumbers refuses numbers and durations with which a node does not start, or panics later.
func checkNumbers(c *kubo.Config, fs *faults) {
	for _, n := range []struct {
		path     string
		value    int64
		positive bool
	}{
		{"AutoConf.RefreshInterval", int64(c.AutoConf.RefreshInterval.WithDefault(1)), true},
		{"Datastore.BlockKeyCacheSize", c.Datastore.BlockKeyCacheSize.WithDefault(0), false},
		{"Datastore.BloomFilterSize", int64(c.Datastore.BloomFilterSize), false},
		{"HTTPRetrieval.NumWorkers", c.HTTPRetrieval.NumWorkers.WithDefault(0), false},
		{"Internal.BackupBootstrapInterval",
			int64(c.Internal.BackupBootstrapInterval.WithDefault(1)), true},
		{"Swarm.ConnMgr.GracePeriod", int64(c.Swarm.ConnMgr.GracePeriod.WithDefault(0)), false},
		{"Swarm.ConnMgr.SilencePeriod", int64(c.Swarm.ConnMgr.SilencePeriod.WithDefault(1)), true},
		{"Swarm.RelayService.BufferSize", c.Swarm.RelayService.BufferSize.WithDefault(1), true},
	} {
		switch {
		case n.positive && n.value <= 0:
			fs.add(pathIPFS+"."+n.path, "must be above 0")
		case n.value < 0:
			fs.add(pathIPFS+"."+n.path, "must not be negative")
		default:
			continue
		}
		fs.causedBy(n.value)
	}
	// checkIPNS reports invalid durations. An empty one is 0.
	lifetime, _ := time.ParseDuration(c.Ipns.RecordLifetime)
	period, _ := time.ParseDuration(c.Ipns.RepublishPeriod)
	period = cmp.Or(period, republisher.DefaultRebroadcastInterval)
	if cmp.Or(lifetime, ipns.DefaultRecordLifetime) < period {
		fs.add("ipfs.Ipns.RecordLifetime", "must be at least ipfs.Ipns.RepublishPeriod, which is %s",
			period)
		fs.causedBy([]time.Duration{lifetime, period})
	}
}

// checkCustomRouting refuses methods and routers from which kubo cannot build its router.
func checkCustomRouting(c *kubo.Config, fs *faults) {
	if c.Routing.Type.WithDefault(kubo.DefaultRoutingType) != "custom" {
		return
	}
	if err := c.Routing.Methods.Check(); err != nil {
		fs.add("ipfs.Routing.Methods", "%v", err)
		return
	}
	checked := make(map[string]bool)
	for _, method := range kubo.MethodNameList {
		if why := routerProblem(c.Routing.Routers, c.Routing.Methods[method].RouterName, nil,
			checked); why != "" {
			fs.add("ipfs.Routing.Methods."+string(method), "%s", why)
			routers, _ := json.Marshal(c.Routing.Routers) // they were read from JSON
			fs.causedBy(why + string(routers))
		}
	}
}

// routerProblem checks a router that is nested in the routers named in above. It skips those in
// checked.
func routerProblem(all kubo.Routers, name string, above []string, checked map[string]bool) string {
	router, ok := all[name]
	switch {
	case checked[name]:
		return ""
	case !ok:
		return "needs the router " + safeKey(name) + ", which ipfs.Routing.Routers lacks"
	case slices.Contains(above, name):
		return "uses the router " + safeKey(name) + ", which contains itself"
	}
	switch p := router.Parameters.(type) {
	case *kubo.HTTPRouterParams:
		if parseWebURL(p.Endpoint) != nil {
			return "uses the router " + safeKey(name) + ", whose Endpoint must be a URL"
		}
	case *kubo.ComposableRouterParams:
		for _, part := range p.Routers {
			if why := routerProblem(all, part.RouterName, append(above, name), checked); why != "" {
				return why
			}
		}
	case *kubo.DHTRouterParams:
	default:
		return "uses the router " + safeKey(name) + ", whose Type kubo does not know"
	}
	checked[name] = true
	return ""
}
