package config

import "slices"

// table lists every setting with its field in c, in the order of the file. A row has the field, the
// path, the default as text, the value's check, and the description. A live setting takes effect in
// a running peer; a fixed one needs a restart. sameOn marks the settings that must agree.
func (c *Config) table() []Setting {
	return slices.Concat(c.processRows(), c.Gateway.addressRows(), c.Gateway.limitRows(),
		c.Gateway.accessRows(), c.Gateway.contentRows(), c.apiRows(), c.clusterRows(),
		c.Backup.rows(), c.Mirror.rows(), c.Traffic.rows(), c.Fetch.rows(), c.Storage.rows(),
		c.localRows())
}

func (c *Config) processRows() []Setting {
	return []Setting{
		fixed(&c.Name, "name", "the host's name", checkName, "Name of this peer in lists and logs."),
		fixed(&c.DataDir, "data_dir", "$HOME/.underlay", checkDataDir,
			"Directory for everything that the peer stores."),
		fixed(&c.PublicNetwork, "public_network", "true", nil,
			"Join the public IPFS network. Once false, it defaults to false."),
		fixed(&c.ShutdownTimeout, "shutdown_timeout", "10s", checkPositive,
			"Timeout of a clean stop, such as 10s or 1m."),
		live(&c.DrainDelay, "drain_delay", "0s", checkNotNegative,
			"How long to keep serving after a stop signal, while /readyz and /health return 503; about 25s "+
				"behind a load balancer."),
		fixed(&c.Cloud, "cloud", "", oneOf("", "ec2", "kubernetes"),
			"ec2: announce the machine's public address, and stop cleanly before EC2 ends it; "+
				"kubernetes: only the pods numbered below cluster.bootstrap_expect found a cluster; "+
				"empty: no cloud."),
	}
}

func (g *Gateway) addressRows() []Setting {
	return []Setting{
		fixed(&g.Listen, "gateway.listen", "127.0.0.1:8080", nil,
			"Address of the gateway, host:port; 0.0.0.0:8080 opens it to the network. See "+
				"docs/reference/access.md."),
		live(&g.Hosts, "gateway.hosts", "", checkHosts,
			"Kind of gateway for each host name: deserialised, subdomain, trustless, website or none. See "+
				"docs/reference/gateway.md.").sameOn(allButEdges),
		live(&g.RootRedirect, "gateway.root_redirect", "", optional(redirectProblem),
			"Redirect of the path /, to a path or URL; empty: a page about the gateway.").
			sameOn(allButEdges),
		live(&g.CodecConversion, "gateway.codec_conversion", "false", nil,
			"Convert data into the requested codec, such as UnixFS into dag-json.").
			sameOn(allButEdges),
		live(&g.RoutingAPI, "gateway.routing_api", "", nil,
			"The routing API under /routing/v1. true: it searches the network for everybody; false: off; "+
				"empty: it knows only the cluster's content and names.").sameOn(allButEdges),
	}
}

func (g *Gateway) limitRows() []Setting {
	return []Setting{
		live(&g.TrustedProxies, "gateway.trusted_proxies", "", each(proxyProblem),
			"Addresses and prefixes of load balancers whose headers name the client, such as 10.0.0.0/16; "+
				"cloudflare: Cloudflare's published ranges; empty: none."),
		live(&g.TrustedHeaders, "gateway.trusted_headers",
			"X-Forwarded-For,X-Forwarded-Proto", each(headerProblem),
			"Headers that these balancers set: any of the default ones, X-Forwarded-Host and Forwarded. "+
				"Clients can forge a header that a balancer only passes on. See docs/reference/limits.md."),
		live(&g.UnlimitedClients, "gateway.unlimited_clients",
			"127.0.0.0/8,::1,10.0.0.0/8,172.16.0.0/12,192.168.0.0/16,fc00::/7", each(prefixProblem),
			"Addresses and prefixes without the limits client_rate, client_requests and "+
				"client_connections."),
		live(&g.ClientRate, "gateway.client_rate", "100", atLeast(0),
			"Maximum average requests a second of one client; further ones wait briefly. An IPv6 client "+
				"is a /64; 0: no limit."),
		live(&g.ClientBurst, "gateway.client_burst", "500", atLeast(1),
			"Maximum requests that one client may send at once before client_rate applies."),
		live(&g.ClientRequests, "gateway.client_requests", "256", atLeast(0),
			"Maximum running requests of one client; further ones wait briefly; 0: no limit."),
		fixed(&g.ClientConnections, "gateway.client_connections", "256", atLeast(0),
			"Maximum connections of one client; 0: no limit."),
		fixed(&g.MaxConnections, "gateway.max_connections", "8192", atLeast(0),
			"Maximum connections of all clients; 0: no limit. At the limit, the connection that has been "+
				"idle longest is closed."),
		live(&g.MaxConcurrentRequests, "gateway.max_concurrent_requests", "1024", atLeast(0),
			"Maximum requests that wait for content or send it. At the limit, the one without progress for "+
				"longest is ended; 0: ipfs.Gateway.MaxConcurrentRequests."),
		live(&g.RetrievalTimeout, "gateway.retrieval_timeout", "30s", checkRetrievalTimeout,
			"Time that a request waits for the first byte, and for more content to send; below 1m0s, the "+
				"timeout of load balancers."),
		live(&g.MaxRequestDuration, "gateway.max_request_duration", "6h0m0s", checkPositive,
			"Maximum time for a whole answer."),
		live(&g.MinSendRate, "gateway.min_send_rate", "4096", atLeast(0),
			"Minimum average rate at which a client must read, in bytes a second; 0: no limit."),
		live(&g.MaxReadPause, "gateway.max_read_pause", "1m0s", checkPositive,
			"Maximum time for which a client may stop reading."),
		live(&g.MaxPathLength, "gateway.max_path_length", "8192", atLeast(128),
			"Maximum length of a request's address, in bytes."),
		live(&g.MaxPathDepth, "gateway.max_path_depth", "256", atLeast(2),
			"Maximum number of parts in a request's path."),
		fixed(&g.MaxHeaderBytes, "gateway.max_header_bytes", "16384", atLeast(1024),
			"Maximum size of a request's header, in bytes."),
		live(&g.MaxFileSize, "gateway.max_file_size", "0", atLeast(0),
			"Maximum size of a file or directory, in bytes; 0: no limit."),
		live(&g.MaxResponseSize, "gateway.max_response_size", "0", atLeast(0),
			"Maximum size of content in any format, in bytes; 0: no limit."),
		live(&g.MaxRangeFileSize, "gateway.max_range_file_size", "0", atLeast(0),
			"Maximum size of a file for range requests, in bytes; 0: ipfs.Gateway.MaxRangeRequestFileSize."),
		live(&g.MaxDirectoryEntries, "gateway.max_directory_entries", "10000", atLeast(1),
			"Maximum entries in the listing of a directory."),
	}
}

func (g *Gateway) contentRows() []Setting {
	return []Setting{
		live(&g.PinnedOnly, "gateway.pinned_only", "false", nil,
			"Serve only content that the peers hold; return 404 for anything else, without a search. "+
				"With mirror.source, the default is true.").sameOn(allButEdges),
		fixed(&g.PublicURL, "gateway.public_url", "", optional(urlProblem),
			"URL of the gateway for links; empty: the first host of gateway.hosts, else the peer's host "+
				"with the gateway's port.").sameOn(allButEdges),
		live(&g.Announce, "gateway.announce", "true", nil,
			"Name an https:// gateway.public_url to other nodes as a provider of the cluster's content."),
		fixed(&g.SitesDomain, "gateway.sites_domain", "", optional(sitesDomainProblem),
			"Domain whose subdomains lead to published names: with sites.example.org, price-list has "+
				"price-list.sites.example.org; empty: none.").sameOn(allMembers),
		fixed(&g.DNSServer, "gateway.dns_server", "", optional(resolverProblem),
			"Resolver for checks of custom domains, IP:port; empty: the system's."),
		fixed(&g.TLSListen, "gateway.tls_listen", "", nil,
			"Address for HTTPS with automatic certificates, such as 0.0.0.0:443; empty: off, as behind a "+
				"load balancer. See docs/operate/domains.md."),
		fixed(&g.ACMEDirectory, "gateway.acme_directory", "", optional(urlProblem),
			"URL of the certificate authority's ACME server. Setting it accepts the authority's terms."),
		fixed(&g.ACMEEmail, "gateway.acme_email", "", optional(emailProblem),
			"E-mail address for notices of the certificate authority."),
		fixed(&g.ACMERootsFile, "gateway.acme_roots_file", "", nil,
			"PEM file with the roots to trust for a private ACME server; empty: the system's."),
		live(&g.LandingPage, "gateway.landing_page", "", nil,
			"HTML file for the path /; empty: a page about the gateway."),
		live(&g.RobotsFile, "gateway.robots_file", "", nil,
			"File for /robots.txt; empty: ask crawlers to leave content alone."),
		live(&g.DenylistDir, "gateway.denylist_dir", "", nil,
			"Directory of denylists, files *.deny, reloaded when they change; empty: denylists in the data "+
				"directory. See docs/operate/content-policy.md."),
		live(&g.Denylists, "gateway.denylists", "", checkDenylists,
			"URLs of denylists to subscribe to, https://. The last good copy of each is kept.").
			sameOn(allMembers),
		live(&g.DenylistInterval, "gateway.denylist_interval", "1h0m0s", checkPositive,
			"Time between two checks of these URLs."),
		live(&g.DeniedStatus, "gateway.denied_status", "410", checkDeniedStatus,
			"Status for denied content whose rule has none: 410, or 451 for legal reasons."),
		fixed(&g.PurgeURL, "gateway.purge_url", "", optional(urlProblem),
			"URL to call when content is denied or a name changes, so that a CDN purges it; empty: none.").
			sameOn(allMembers),
		fixed(&g.PurgeTokenFile, "gateway.purge_token_file", "", nil,
			"File with the bearer token for that URL, read for each call."),
		fixed(&g.CloudflareZone, "gateway.cloudflare_zone", "", optional(zoneProblem),
			"ID of the Cloudflare zone to purge when content is denied or a name changes; empty: none.").
			sameOn(allMembers),
		fixed(&g.CloudflareTokenFile, "gateway.cloudflare_token_file", "", nil,
			"File with an API token that has the permission Cache Purge in that zone, read for each call."),
		fixed(&g.CloudflareURL, "gateway.cloudflare_url", "https://api.cloudflare.com/client/v4",
			optional(cloudflareURLProblem), "URL of Cloudflare's API, for tests and proxies."),
		fixed(&g.CacheMiB, "gateway.cache_mib", "0", atLeast(-1),
			"Memory for popular files, in MiB; 0: a sixteenth of the machine's, -1: none."),
	}
}

func (c *Config) apiRows() []Setting {
	return []Setting{
		fixed(&c.API.Listen, "api.listen", "127.0.0.1:9095", nil,
			"Address of the IPFS RPC API, the REST API and the console, host:port."),
		fixed(&c.API.RESTListen, "api.rest_listen", "127.0.0.1:9094", nil,
			"Second address for the REST API alone, host:port; empty: none."),
		live(&c.API.AdminToken, "api.admin_token", "", optional(tokenProblem),
			"Token with all rights on this peer, at least 32 characters; empty: none. See "+
				"docs/reference/access.md."),
		live(&c.API.AdminTokenFile, "api.admin_token_file", "", nil, "File with the admin token."),
		live(&c.API.MetricsTokenFile, "api.metrics_token_file", "", nil,
			"File with a token that can only read this peer's metrics, at least 32 characters; empty: "+
				"none."),
		live(&c.API.TrustNetwork, "api.trust_network", "false", nil,
			"Let everybody who reaches the private APIs do everything, also from other hosts, until a "+
				"credential exists."),
		fixed(&c.API.RequireToken, "api.require_token", "false", nil,
			"Require a credential on loopback too, for machines with several users. The peer keeps an "+
				"admin token for its own user in the file admin-token of the data directory."),
		live(&c.API.PublicHTTP, "api.public_http", "true", nil,
			"Let public addresses use the private APIs and S3 without TLS. The command underlay init "+
				"sets it to false. See docs/reference/access.md."),
		fixed(&c.API.BehindBalancer, "api.behind_balancer", "false", nil,
			"Assume that all clients but those on loopback come through a balancer. Set it for one that "+
				"adds no header, such as a Kubernetes service. See docs/reference/rest.md."),
		fixed(&c.API.DialNetworks, "api.dial_networks", "", each(prefixProblem),
			"Addresses and prefixes, besides public ones, that the peer may connect to when a client names "+
				"them. See docs/reference/access.md."),
		live(&c.API.Hosts, "api.hosts", "", each(wholeHostProblem),
			"Host names of a proxy on this machine under which browsers reach private APIs on loopback. "+
				"See docs/reference/access.md."),
		fixed(&c.API.StallTimeout, "api.stall_timeout", DefaultStallTimeout.String(), checkPositive,
			"Maximum pause of an upload to the private APIs or to S3. Any value but the default also "+
				"replaces the minute for which other requests may stall. See docs/reference/limits.md."),
		fixed(&c.API.UploadMiB, "api.upload_mib", "0", atLeast(0),
			"Memory for all uploads, including those to S3, in MiB; 0: a third of the peer's limit."),
		fixed(&c.API.TLSAutomatic, "api.tls_automatic", "false", nil,
			"Serve the private APIs over HTTPS, with the gateway's automatic certificate for its own "+
				"hosts and a self-signed one for other names. See docs/reference/access.md."),
		live(&c.API.TLSCert, "api.tls_cert", "", nil,
			"Your own certificate for the private APIs, a PEM file that is reloaded when it changes."),
		live(&c.API.TLSKey, "api.tls_key", "", nil, "Key of that certificate, a PEM file."),
		live(&c.API.TLSClientCA, "api.tls_client_ca", "", nil,
			"Authorities of client certificates, a PEM file; every client then needs a certificate."),
		live(&c.Access.Tenants, "access.tenants", "false", nil,
			"Show tokens and users without the scope admin only what they own. It applies to the whole "+
				"cluster while any peer has it. See docs/reference/access.md."),
		fixed(&c.Access.OIDC.Issuer, "access.oidc.issuer", "", nil,
			"URL of the OpenID Connect provider at which people sign in to the console; empty: none. See "+
				"docs/operate/sign-in.md.").sameOn(allMembers),
		fixed(&c.Access.OIDC.ClientID, "access.oidc.client_id", "", nil,
			"The cluster's client ID at the provider.").sameOn(allMembers),
		fixed(&c.Access.OIDC.ClientSecretFile, "access.oidc.client_secret_file", "", nil,
			"File with the cluster's client secret."),
		fixed(&c.Access.OIDC.RequestScopes, "access.oidc.request_scopes", "", each(oauthScope),
			"OAuth scopes to request besides openid; empty: profile, email and, if the provider lists "+
				"it, groups.").sameOn(allMembers),
		fixed(&c.Access.OIDC.GroupsClaim, "access.oidc.groups_claim", "groups", nil,
			"Claim with the groups of a person: its name, or a path such as realm_access.roles.").
			sameOn(allMembers),
		fixed(&c.Access.OIDC.Groups, "access.oidc.groups", "", nil,
			"Scopes of each group, separated by spaces, such as staff: add pin. Others cannot sign in.").
			sameOn(allMembers),
		fixed(&c.PSA.Listen, "psa.listen", "127.0.0.1:9097", nil,
			"Address of the Pinning Service API, host:port; empty: only api.listen serves it, under /psa/."),
		fixed(&c.PSA.AllPins, "psa.all_pins", "false", nil,
			"Let the pinning service also list the caller's pins from other APIs and from adoptions, as "+
				"IPFS Cluster does. See docs/reference/rest.md.").
			sameOn(allMembers),
		fixed(&c.S3.Listen, "s3.listen", "", nil,
			"Address of the S3 API, host:port, usually port 9098; empty: none. It uses the TLS settings of "+
				"api."),
		fixed(&c.S3.Domain, "s3.domain", "", optional(bucketDomainProblem),
			"Domain whose subdomains are buckets, such as s3.example.org; empty: only paths name buckets.").
			sameOn(allButEdges),
		fixed(&c.S3.Region, "s3.region", "", optional(regionProblem),
			"Region that clients must sign for; empty: any.").sameOn(allMembers),
		fixed(&c.S3.CORSOrigins, "s3.cors_origins", "", each(originProblem),
			"Websites that may use buckets without CORS rules, such as https://app.example.org, "+
				"https://*.example.org or *. They still need a key or a link.").sameOn(allMembers),
		live(&c.S3.TrustedProxies, "s3.trusted_proxies", "", checkS3Proxies,
			"Load balancers whose headers name the client for bucket policies; none: trust no "+
				"header; empty: those of gateway.trusted_proxies."),
		fixed(&c.S3.PublicURL, "s3.public_url", "", optional(urlProblem),
			"URL that is printed with new keys, such as that of a load balancer; empty: that of s3.listen."),
		fixed(&c.S3.Buckets, "s3.buckets", "", oneOf("", "private", "on-ipfs"),
			"Kind of a new bucket if neither the request nor the key chooses: private or on-ipfs; "+
				"empty: private.").sameOn(allMembers),
	}
}

func (c *Config) clusterRows() []Setting {
	return []Setting{
		fixed(&c.Cluster.Listen, "cluster.listen", "[::]:9096", nil,
			"Address for the other peers, host:port; [::] means all addresses, 0.0.0.0 those of IPv4."),
		fixed(&c.Cluster.Secret, "cluster.secret", "", optional(Secret.problem),
			"Secret that all peers share, 64 hexadecimal digits; empty: generated at the first start and "+
				"kept in the data directory."),
		fixed(&c.Cluster.SecretFile, "cluster.secret_file", "", nil, "File with the secret."),
		fixed(&c.Cluster.Peers, "cluster.peers", "", checkPeers,
			"Where to find other peers: host:port, dns:NAME:PORT, srv:NAME, file:PATH, "+
				"ec2:TAG=VALUE,...:PORT; empty: a cluster of one."),
		fixed(&c.Cluster.BootstrapExpect, "cluster.bootstrap_expect", "0", atLeast(-1),
			"Number of first members of a new cluster; 0: one for each of cluster.peers, which then must "+
				"be host:port; -1: this peer only joins an existing cluster."),
		fixed(&c.Cluster.Genesis, "cluster.genesis", "", optional(genesisProblem),
			"Shared record of the first members, ssm:NAME for a parameter of AWS Systems Manager; empty: "+
				"the peers agree among themselves."),
		fixed(&c.Cluster.Announce, "cluster.announce", "", checkRemotes,
			"Addresses at which others reach this peer, host:port; empty: the detected ones."),
		fixed(&c.Cluster.ReplicationMin, "cluster.replication_min", "-1", checkCopies,
			"Minimum number of peers that hold a pin; -1: every peer. A change applies, also to "+
				"existing content, once all members have it. The command underlay copies overrules it.").
			sameOn(allMembers),
		fixed(&c.Cluster.ReplicationMax, "cluster.replication_max", "-1", checkCopies,
			"Maximum number of peers that hold a pin; -1: every peer. A change applies in the same "+
				"way as one of cluster.replication_min.").sameOn(allMembers),
		live(&c.Cluster.AckReplicas, "cluster.ack_replicas", "2", atLeast(1),
			"Number of peers that must hold the content before a pin is acknowledged; fewer if it has "+
				"fewer holders."),
		live(&c.Cluster.AckTimeout, "cluster.ack_timeout", "1m0s", checkPositive,
			"How long a request waits for these peers while they make no progress."),
		fixed(&c.Cluster.Heartbeat, "cluster.heartbeat", "1s", atLeast(minHeartbeat),
			"Heartbeat and election timeout of the consensus, at least 5ms."),
		fixed(&c.Cluster.Voters, "cluster.voters", "5", checkVoters,
			"Maximum number of members that vote, odd and at least 3; 0: all. If the members differ, "+
				"the highest maximum applies."),
		fixed(&c.Cluster.DeadAfter, "cluster.dead_after", "24h0m0s", checkNotNegative,
			"How long a member may be down before it is removed, if three voters remain; 0s: forever."),
		live(&c.Cluster.RepinAfter, "cluster.repin_after", "30m0s", checkNotNegative,
			"How long a member may be down before its pins get other holders, if they have fewer than "+
				"their minimum; 0s: forever."),
		fixed(&c.Cluster.PinWorkers, "cluster.pin_workers", "8", atLeast(1),
			"Number of pins that this peer fetches at once from members, and again from outside nodes."),
		fixed(&c.Cluster.Slot, "cluster.slot", "", checkPrintable,
			"Place in the cluster that this peer fills. A new peer of the same slot replaces it when "+
				"its machine is gone; empty: no slot."),
		fixed(&c.Cluster.Tags, "cluster.tags", "", checkTags,
			"Tags of this peer, such as zone: eu-1a. The copies of a pin go to peers with different "+
				"tags where possible."),
		fixed(&c.Cluster.Edge, "cluster.edge", "false", nil,
			"Serve the gateway and the APIs, but neither vote nor hold pins, as suits a distant peer. The "+
				"flag may be shortened to --edge."),
	}
}

func (f *Fetch) rows() []Setting {
	return []Setting{
		live(&f.Gateways, "fetch.gateways", "", checkGateways,
			"URLs of other gateways to ask for blocks that no member has, such as "+
				"https://ipfs.example.org. Their blocks are verified. See docs/reference/gateway.md."),
	}
}

func (c *Config) localRows() []Setting {
	return []Setting{
		live(&c.Log.Level, "log.level", "info", oneOf("debug", "info", "warn", "error"),
			"Minimum level of this program's log lines: debug, info, warn or error. Libraries log only "+
				"errors."),
		live(&c.Log.Levels, "log.levels", "", checkLevels,
			"Levels of single loggers, such as bitswap: debug. ipfs log ls lists the loggers."),
		fixed(&c.Log.Format, "log.format", "text", oneOf("text", "json"),
			"Format of the log: text or json."),
		fixed(&c.IPFS, "ipfs", "", checkIPFS,
			"Kubo's own settings by kubo's names, such as Pubsub.Enabled: true."),
	}
}

// sectionDoc returns the comment above a section of a printed configuration.
func sectionDoc(path string) string {
	switch path {
	case "gateway":
		return "The public gateway."
	case "api":
		return "The private APIs. Without a credential, everybody who reaches them controls the peer."
	case "access":
		return "Visibility of pins and keys in the private APIs, and the sign-in to the console."
	case "access.oidc":
		return "Sign-in to the console with OpenID Connect. The same on all peers."
	case "psa":
		return "The pinning service. The settings of the private APIs also apply to it."
	case "s3":
		return "The S3 API. Its requests need an S3 key, unless a bucket is public."
	case "cluster":
		return "The cluster: the other peers, and how many of them hold a pin."
	case "backup":
		return "Backups of the state and all content. See docs/operate/backup.md."
	case "mirror":
		return "A volunteer's copy of somebody else's archive."
	case "traffic":
		return "Limits on the bytes that this peer sends to outsiders."
	case "fetch":
		return "Sources of content beside the members and the IPFS network."
	case "storage":
		return "The space for content. Pins and files always stay; other content makes room for them."
	case "log":
		return "The log, on standard error."
	case pathIPFS:
		return "The IPFS node."
	}
	return ""
}
