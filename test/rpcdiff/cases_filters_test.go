package rpcdiff

// serverProfileCase applies the profile server, changes its filters, and removes them again.
func serverProfileCase() testCase {
	const filters, hidden = "arg=Swarm.AddrFilters", "arg=Addresses.NoAnnounce"
	return testCase{"server profile", []step{
		rpc("config/profile/apply", "arg=server").omit("body"), // it has each peer's own settings
		rpc("config", filters).named("filters"), rpc("config", hidden).named("not announced"),
		rpc("swarm/filters/rm", "arg=/ip4/10.0.0.0/ipcidr/8"), rpc("config", filters).named("fewer"),
		rpc("swarm/filters/rm", "arg=all").named("rm all"), rpc("swarm/filters").named("none"),
		rpc("swarm/filters/add", "arg=/ip4/10.0.0.0/ipcidr/8"), rpc("swarm/filters").named("one"),
		rpc("swarm/filters/rm", "arg=all").named("rm again"), rpc("swarm/filters").named("none again"),
		rpc("config", hidden, "arg=[]", "json=true").named("back"),
	}}
}
