package config

import (
	"slices"
	"strings"
)

// verdict says whether a peer applies, ignores or refuses a field of kubo's configuration.
type verdict int

const (
	// applied: kubo's code reads the field in a peer, or the code that replaces it does.
	applied verdict = iota
	// ignored: nothing reads the field. A value is accepted, with a warning.
	ignored
	// renamed: the section ipfs refuses the name. The API accepts a value, with a warning.
	renamed
	// managed: the peer sets the field. The section ipfs and the API refuse it.
	managed
	// unusable: no node starts with a value, so the section ipfs and the API refuse one.
	unusable
)

// kuboField is the verdict on one field of kubo's configuration.
type kuboField struct {
	// path has * for the keys of a map. It may name a whole section, unless the field is applied.
	path    string
	verdict verdict
	// note continues a sentence that begins with the path, and names the alternative.
	note string
	// quiet lists the values that get no warning: kubo's default, and the peer's behaviour.
	quiet []string
}

// kuboFields judges every field of kubo's configuration. [Config.IPFSWarnings] also reports the
// applied fields that another setting overrides.
func kuboFields() []kuboField {
	return slices.Concat(refusedFields(), ignoredFields(), nodeFields(), networkFields())
}

// noteOn returns the note on a refused setting with one of the verdicts, or "". path begins with
// "ipfs.".
func noteOn(path string, verdicts ...verdict) string {
	for _, f := range refusedFields() {
		if pathIPFS+"."+f.path == path && slices.Contains(verdicts, f.verdict) {
			return f.note
		}
	}
	return ""
}

func refusedFields() []kuboField {
	return []kuboField{
		{"Identity", managed, "is not a setting here: each peer generates its own identity and keeps " +
			"it in the data directory", nil},
		{"Addresses.API", managed, "is not a setting here: use api.listen", nil},
		{"Addresses.Gateway", managed, "is not a setting here: use gateway.listen", nil},
		{"Provider", renamed, "is no longer read by kubo: use ipfs.Provide", nil},
		{"Reprovider", renamed, "is no longer read by kubo: use ipfs.Provide.Strategy and " +
			"ipfs.Provide.DHT.Interval", nil},
		{"Experimental.ShardingEnabled", unusable,
			"is no longer used: use ipfs.Import.UnixFSHAMTDirectorySizeThreshold", nil},
		{"Experimental.StrategicProviding", unusable, "was removed: use ipfs.Provide.Enabled", nil},
		// Kubo's decoder refuses these three.
		{"Experimental.AcceleratedDHTClient", unusable,
			"was removed: use ipfs.Routing.AcceleratedDHTClient", nil},
		{"Experimental.GraphsyncEnabled", unusable, "was removed: nodes use Bitswap and HTTP", nil},
		{"Swarm.ResourceMgr.Limits", unusable,
			"was removed: use ipfs.Swarm.ResourceMgr.MaxMemory and MaxFileDescriptors", nil},
	}
}

// ignoredFields are read only by kubo's daemon command, or by code that a peer replaces.
func ignoredFields() []kuboField {
	ignore := func(path, alternative string, quiet ...string) kuboField {
		return kuboField{path, ignored, "has no effect: " + alternative, quiet}
	}
	const (
		collection = "unpinned content makes room by itself; use storage.max and storage.cache"
		autoConf   = "a peer downloads no lists; use ipfs.Bootstrap, ipfs.Routing.DelegatedRouters, " +
			"ipfs.Ipns.DelegatedPublishers and ipfs.DNS.Resolvers"
		version   = "a peer does not watch the versions of other nodes; run ipfs version check"
		migration = "a peer converts its own data, and downloads nothing for that"
		bitswap   = "each node has a sender of its own, with bounded memory; to limit them, use " +
			"traffic.rate"
	)
	return []kuboField{
		ignore("AutoConf.RefreshInterval", autoConf, "24h0m0s"),
		ignore("AutoConf.TLSInsecureSkipVerify", autoConf, "false"),
		ignore("AutoConf.URL", autoConf, "https://conf.ipfs-mainnet.org/autoconf.json"),
		ignore("Datastore.GCPeriod", collection, "1h", "1h0m0s"),
		ignore("Datastore.NoSync", "a peer syncs blocks before it acknowledges a pin; for another "+
			"store, use ipfs.Datastore.Spec", "false"),
		ignore("Datastore.Params", "use ipfs.Datastore.Spec"),
		ignore("Datastore.Path", "use data_dir"),
		ignore("Datastore.StorageGCWatermark", collection, "90", "0"),
		ignore("Datastore.Type", "use ipfs.Datastore.Spec"),
		ignore("Experimental.GatewayOverLibp2p", "other nodes fetch blocks over HTTPS from "+
			"gateway.public_url; see gateway.announce", "false"),
		ignore("Experimental.P2pHttpProxy", "the gateway is no proxy; use ipfs p2p forward, with "+
			"ipfs.Experimental.Libp2pStreamMounting", "false"),
		ignore("Internal.Bitswap.MaxOutstandingBytesPerPeer", bitswap),
		ignore("Internal.Bitswap.TaskWorkerCount", bitswap),
		ignore("Internal.MFSNoFlushLimit", "every change of the files is flushed, so there is no limit",
			"256", "0"),
		ignore("Internal.ShutdownTimeout", "use shutdown_timeout", "12h0m0s"),
		ignore("Migration.DownloadSources", migration),
		ignore("Migration.Keep", migration, "cache"),
		ignore("Plugins.Plugins", "a peer has fixed plugins and sends no telemetry; for denylists, "+
			"use gateway.denylist_dir"),
		ignore("Version.SwarmCheckEnabled", version, "true", "false"),
		ignore("Version.SwarmCheckPercentThreshold", version+" --min-percent", "5", "0"),
	}
}

// appliedIn returns the rows for the fields of a section, which are separated by spaces.
func appliedIn(section, fields string) (rows []kuboField) {
	for name := range strings.FieldsSeq(fields) {
		rows = append(rows, kuboField{path: strings.TrimPrefix(section+"."+name, ".")})
	}
	return rows
}

// nodeFields are the applied fields about content, names and the APIs.
func nodeFields() []kuboField {
	return slices.Concat(
		// Packages proxy/rpc and feature/accounts.
		appliedIn("API", "HTTPHeaders Authorizations.*.AuthSecret Authorizations.*.AllowedPaths"),
		// Kubo's node, and package peer/ipfs for StorageMax; see also Config.unusedCaches.
		appliedIn("Datastore", "BlockKeyCacheSize BloomFilterSize HashOnRead Spec StorageMax "+
			"WriteThrough"),
		appliedIn("DNS", "MaxCacheTTL Resolvers"),
		appliedIn("Experimental", "FilestoreEnabled UrlstoreEnabled"),
		// Package gateway; see also Config.GatewayLimits.
		appliedIn("Gateway", "AllowCodecConversion DeprecatedXIpfsPath DeserializedResponses "+
			"DiagnosticServiceURL DisableHTMLErrors ExposeRoutingAPI HTTPHeaders MaxConcurrentRequests "+
			"MaxRangeRequestFileSize MaxRequestDuration NoDNSLink NoFetch RetrievalTimeout RootRedirect"),
		appliedIn("Gateway.PublicGateways.*", "DeserializedResponses InlineDNSLink NoDNSLink Paths "+
			"UseSubdomains"),
		// Kubo's commands.
		appliedIn("Import", "BatchMaxNodes BatchMaxSize CidVersion FastProvideDAG FastProvideRoot "+
			"FastProvideWait HashFunction UnixFSChunker UnixFSDAGLayout UnixFSDirectoryMaxLinks "+
			"UnixFSFileMaxLinks UnixFSHAMTDirectoryMaxFanout UnixFSHAMTDirectorySizeEstimation "+
			"UnixFSHAMTDirectorySizeThreshold UnixFSPBNodeFieldOrder UnixFSRawLeaves"),
		appliedIn("Internal", "UnixFSShardingSizeThreshold"),
		appliedIn("Mounts", "FuseAllowOther IPFS IPNS MFS StoreMode StoreMtime"),
		// Packages peer/shared/ipns and gateway, and kubo's routers.
		appliedIn("Ipns", "DelegatedPublishers MaxCacheTTL RecordLifetime RepublishPeriod "+
			"ResolveCacheSize UsePubsub"),
		// Kubo's commands, and package peer/shared/files for the policy.
		appliedIn("Pinning.RemoteServices.*", "API.Endpoint API.Key Policies.MFS.Enable "+
			"Policies.MFS.PinName Policies.MFS.RepinInterval"),
	)
}

// networkFields are the applied fields about other nodes. Kubo's node reads them, and package
// peer/ipfs does the part of kubo's daemon command.
func networkFields() []kuboField {
	return slices.Concat(
		appliedIn("Addresses", "Announce AppendAnnounce NoAnnounce Swarm"),
		appliedIn("AutoConf", "Enabled"),
		appliedIn("AutoNAT", "ServiceMode Throttle.GlobalLimit Throttle.Interval Throttle.PeerLimit"),
		appliedIn("AutoTLS", "AutoWSS CAEndpoint DomainSuffix Enabled RegistrationDelay "+
			"RegistrationEndpoint RegistrationToken ShortAddrs SkipDNSLookup"),
		appliedIn("Bitswap", "Libp2pEnabled ServerEnabled"),
		appliedIn("", "Bootstrap Discovery.MDNS.Enabled Peering.Peers Version.AgentSuffix"),
		appliedIn("Experimental", "Libp2pStreamMounting OptimisticProvide OptimisticProvideJobsPoolSize"),
		appliedIn("HTTPRetrieval", "Allowlist Denylist Enabled MaxBlockSize NumWorkers "+
			"TLSInsecureSkipVerify"),
		appliedIn("Internal", "BackupBootstrapInterval CGNATCheck DeadListenerCheck "+
			"Libp2pForceReachability NonPublicAddrPublishing"),
		appliedIn("Internal.Bitswap", "EngineBlockstoreWorkerCount EngineTaskWorkerCount "+
			"ProviderSearchDelay ProviderSearchMaxResults WantHaveReplaceSize"),
		appliedIn("Internal.Bitswap.BroadcastControl", "Enable LocalPeers MaxPeers MaxRandomPeers "+
			"PeeredPeers SendToPendingPeers"),
		appliedIn("Provide", "BloomFPRate Enabled Strategy"),
		appliedIn("Provide.DHT", "DedicatedBurstWorkers DedicatedPeriodicWorkers Interval "+
			"KeystoreBatchSize MaxProvideConnsPerWorker MaxWorkers OfflineDelay ResumeEnabled "+
			"SendProviderRecordTimeout SweepEnabled"),
		appliedIn("Pubsub", "DisableSigning Enabled Router SeenMessagesStrategy SeenMessagesTTL"),
		appliedIn("Routing", "AcceleratedDHTClient DelegatedRouters IgnoreProviders "+
			"LoopbackAddressesOnLanDHT Methods.*.RouterName Routers.* Type"),
		appliedIn("Swarm", "AddrFilters DisableBandwidthMetrics DisableNatPortMap EnableHolePunching "+
			"RelayClient.Enabled RelayClient.StaticRelays"),
		appliedIn("Swarm.ConnMgr", "GracePeriod HighWater LowWater SilencePeriod Type"),
		appliedIn("Swarm.RelayService", "BufferSize ConnectionDataLimit ConnectionDurationLimit "+
			"Enabled MaxCircuits MaxReservations MaxReservationsPerASN MaxReservationsPerIP "+
			"ReservationTTL"),
		appliedIn("Swarm.ResourceMgr", "Allowlist Enabled MaxFileDescriptors MaxMemory"),
		appliedIn("Swarm.Transports", "Multiplexers.Yamux Network.QUIC Network.Relay Network.TCP "+
			"Network.WebRTCDirect Network.WebTransport Network.Websocket Security.Noise Security.TLS"),
	)
}
