package config

import (
	"reflect"
	"slices"
	"strings"
	"time"
)

// EnvFile is the environment variable with the path of the settings file. The command line has
// precedence.
const EnvFile = "UNDERLAY_CONFIG"

// Paths of settings with special rules.
const (
	pathName    = "name"
	pathDataDir = "data_dir"
	pathIPFS    = "ipfs"
)

// Setting describes one setting: its names and its meaning.
type Setting struct {
	Path    string // in the file, sections joined by dots: cluster.ack_timeout
	Env     string // environment variable: UNDERLAY_CLUSTER_ACK_TIMEOUT
	Flag    string // flag without its dashes: cluster-ack-timeout
	Default string // as text; for name and data_dir a description
	Doc     string // one line
	Live    bool   // takes effect without a restart, see [Config.Reload]
	Kind    string // kind of its values, in a word or two
}

// row is a line of the table of settings. The other names in Setting follow from the path.
type row struct{ path, def, doc string }

// table lists every setting in the order of the struct. A new setting needs a field there and a row
// here.
func table() []row {
	return slices.Concat([]row{
		{"name", "the host's name", "Name of this peer in lists and logs."},
		{"data_dir", "$HOME/.underlay", "Directory for everything that the peer stores."},
		{"public_network", "true", "Join the public IPFS network."},
		{"shutdown_timeout", "10s", "Timeout of a clean stop, such as 10s or 1m."},
		{"drain_delay", "0s", "How long to keep serving after a stop signal, while /readyz and /health " +
			"return 503; about 25s behind a load balancer."},
		{"cloud", "", "ec2: stop cleanly before EC2 ends this machine; empty: no cloud."},
		{"gateway.listen", "127.0.0.1:8080", "Address of the gateway, host:port; 0.0.0.0:8080 opens it " +
			"to the network. See docs/reference/access.md."},
		{"gateway.hosts", "", "Kind of gateway for each host name: deserialised, subdomain, trustless, " +
			"website or none. See docs/reference/gateway.md."},
		{"gateway.root_redirect", "", "Redirect of the path /, to a path or URL; empty: a page about " +
			"the gateway."},
		{"gateway.codec_conversion", "false", "Convert data into the requested codec, such as UnixFS " +
			"into dag-json."},
		{"gateway.routing_api", "false", "Serve the delegated routing API to everybody, under " +
			"/routing/v1."},
	}, gatewayLimits(), []row{
		{"gateway.pinned_only", "false", "Serve only content that the peers hold; return 404 for " +
			"anything else, without a search."},
		{"gateway.public_url", "", "URL of the gateway for links; empty: the first host of " +
			"gateway.hosts, else the peer's host with the gateway's port."},
		{"gateway.sites_domain", "", "Domain whose subdomains lead to published names: with " +
			"sites.example.org, price-list has price-list.sites.example.org; empty: none."},
		{"gateway.dns_server", "", "Resolver for checks of custom domains, IP:port; empty: the system's."},
		{"gateway.tls_listen", "", "Address for HTTPS with automatic certificates, such as " +
			"0.0.0.0:443; empty: off, as behind a load balancer. See docs/operate/domains.md."},
		{"gateway.acme_directory", "", "URL of the certificate authority's ACME server. Setting it " +
			"accepts the authority's terms."},
		{"gateway.acme_email", "", "E-mail address for notices of the certificate authority."},
		{"gateway.acme_roots_file", "", "PEM file with the roots to trust for a private ACME server; " +
			"empty: the system's."},
		{"gateway.landing_page", "", "HTML file for the path /; empty: a page about the gateway."},
		{"gateway.robots_file", "", "File for /robots.txt; empty: ask crawlers to leave content alone."},
		{"gateway.denylist_dir", "", "Directory of denylists, files *.deny, reloaded when they change; " +
			"empty: denylists in the data directory. See docs/operate/content-policy.md."},
		{"gateway.denylists", "", "URLs of denylists to subscribe to, https://. The last good copy of " +
			"each is kept."},
		{"gateway.denylist_interval", "1h0m0s", "Time between two checks of these URLs."},
		{"gateway.denied_status", "410",
			"Status for denied content whose rule has none: 410, or 451 for " +
				"legal reasons."},
		{"gateway.purge_url", "", "URL to call when content is denied, so that a CDN purges it; empty: " +
			"none. The same on all peers."},
		{"gateway.purge_token_file", "", "File with the bearer token for that URL, read for each call."},
		{"gateway.cache_mib", "0", "Memory for popular files, in MiB; 0: a sixteenth of the machine's, " +
			"-1: none."},
		{"api.listen", "127.0.0.1:9095", "Address of the IPFS RPC API, the REST API and the console, " +
			"host:port."},
		{"api.rest_listen", "127.0.0.1:9094", "Second address for the REST API alone, host:port; " +
			"empty: none."},
		{"api.admin_token", "", "Token with all rights on this peer, at least 32 characters; empty: " +
			"none. See docs/reference/access.md."},
		{"api.admin_token_file", "", "File with the admin token."},
		{"api.metrics_token_file", "", "File with a token that can only read this peer's metrics, at " +
			"least 32 characters; empty: none."},
		{"api.trust_network", "false", "Let everybody who reaches the private APIs do everything, also " +
			"from other hosts, until a credential exists."},
		{"api.require_token", "false", "Require a credential on loopback too, for machines with " +
			"several users. The peer keeps an admin token for its own user in the file admin-token of the " +
			"data directory."},
		{"api.dial_networks", "", "Addresses and prefixes, besides public ones, that the peer may " +
			"connect to when a client names them. See docs/reference/access.md."},
		{"api.hosts", "", "Host names of a proxy on this machine under which browsers reach private " +
			"APIs on loopback. See docs/reference/access.md."},
		{"api.tls_cert", "", "Certificate of the private APIs, a PEM file that is reloaded when it " +
			"changes; empty: no TLS."},
		{"api.tls_key", "", "Key of that certificate, a PEM file."},
		{"api.tls_client_ca", "", "Authorities of client certificates, a PEM file; every client then " +
			"needs a certificate."},
		{"access.tenants", "false", "Show tokens and users without the scope admin only what they " +
			"own. It applies to the whole cluster while any peer has it. See docs/reference/access.md."},
		{"access.oidc.issuer", "", "URL of the OpenID Connect provider at which people sign in to the " +
			"console; empty: none. See docs/reference/access.md."},
		{"access.oidc.client_id", "", "The cluster's client ID at the provider."},
		{"access.oidc.client_secret_file", "", "File with the cluster's client secret."},
		{"access.oidc.groups_claim", "groups", "Claim of the provider with the groups of a person."},
		{"access.oidc.groups", "", "Scopes of each group, separated by spaces, such as staff: add pin. " +
			"Others cannot sign in."},
		{"psa.listen", "127.0.0.1:9097", "Address of the Pinning Service API, host:port; empty: only " +
			"api.listen serves it, under /psa/."},
		{"s3.listen", "", "Address of the S3 API, host:port, usually port 9098; empty: none. It uses " +
			"the TLS settings of api."},
		{"s3.domain", "", "Domain whose subdomains are buckets, such as s3.example.org; empty: only " +
			"paths name buckets."},
		{"s3.region", "us-east-1", "Region that clients must sign for; the same on all peers."},
		{"s3.public_url", "", "URL that is printed with new keys, such as that of a load balancer; " +
			"empty: that of s3.listen."},
		{"cluster.listen", "[::]:9096", "Address for the other peers, host:port; [::] means all " +
			"addresses, 0.0.0.0 those of IPv4."},
		{"cluster.secret", "",
			"Secret that all peers share, 64 hexadecimal digits; empty: generated at " +
				"the first start and kept in the data directory."},
		{"cluster.secret_file", "", "File with the secret."},
		{"cluster.peers", "",
			"Where to find other peers: host:port, dns:NAME:PORT, srv:NAME, file:PATH, " +
				"ec2:TAG=VALUE,...:PORT; empty: a cluster of one."},
		{"cluster.bootstrap_expect", "0", "Number of first members of a new cluster; 0: one for each " +
			"of cluster.peers, which then must be host:port."},
		{"cluster.genesis", "", "Shared record of the first members, ssm:NAME for a parameter of AWS " +
			"Systems Manager; empty: the peers agree among themselves."},
		{"cluster.announce", "", "Addresses at which others reach this peer, host:port; empty: the " +
			"detected ones."},
		{"cluster.replication_min", "-1", "Minimum number of peers that hold a pin; -1: every peer."},
		{"cluster.replication_max", "-1", "Maximum number of peers that hold a pin; -1: every peer."},
		{"cluster.ack_replicas", "2", "Number of peers that must hold the content before a pin is " +
			"acknowledged; fewer if it has fewer holders."},
		{"cluster.ack_timeout", "1m0s", "How long a request waits for these peers while they make no " +
			"progress."},
		{"cluster.heartbeat", "1s", "Heartbeat and election timeout of the consensus, at least 5ms."},
		{"cluster.dead_after", "24h0m0s", "Absence after which a member is removed, if three voters " +
			"remain; 0s: never."},
		{"cluster.repin_after", "30m0s", "Absence of a member after which its pins get other holders, " +
			"if they have fewer than their minimum; 0s: never."},
		{"cluster.pin_workers", "8", "Number of pins that this peer fetches at once."},
		{"cluster.slot", "", "Place in the cluster that this peer fills. A new peer of the same slot " +
			"replaces it when its machine is gone; empty: none does."},
		{"cluster.tags", "", "Tags of this peer, such as zone: eu-1a. The holders of a pin differ in " +
			"them as far as possible."},
	}, storageRows(), []row{
		{"log.level", "info", "Minimum level of this program's log lines: debug, info, warn or error. " +
			"Libraries log only errors."},
		{"log.levels", "", "Levels of single loggers, such as bitswap: debug. ipfs log ls lists the " +
			"loggers."},
		{"log.format", "text", "Format of the log: text or json."},
		{"ipfs", "", "Kubo's own settings by kubo's names, such as Pubsub.Enabled: true."},
	})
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
	case "storage":
		return "The space for content. Pins and files always stay; other content makes room for them."
	case "log":
		return "The log, on standard error."
	case pathIPFS:
		return "The IPFS node."
	}
	return ""
}

// Settings lists every setting in the order of the file.
func Settings() []Setting {
	fs := fields()
	settings := make([]Setting, len(fs))
	for i, f := range fs {
		settings[i] = f.Setting
	}
	return settings
}

// field is a setting with its position in Config.
type field struct {
	Setting
	index []int
}

// value returns the field in c, for reading and setting.
func (f field) value(c *Config) reflect.Value {
	return reflect.ValueOf(c).Elem().FieldByIndex(f.index)
}

// fields joins the fields of Config with the rows of the table.
func fields() []field {
	live := make(map[string]bool)
	for _, path := range liveSettings() {
		live[path] = true
	}
	rows := make(map[string]row)
	for _, r := range table() {
		rows[r.path] = r
	}
	var found []field
	var walk func(t reflect.Type, prefix string, index []int)
	walk = func(t reflect.Type, prefix string, index []int) {
		for i := range t.NumField() {
			sf := t.Field(i)
			key := sf.Tag.Get("yaml")
			if key == "" {
				continue
			}
			path, at := prefix+key, append(append([]int(nil), index...), i)
			if sf.Type.Kind() == reflect.Struct {
				walk(sf.Type, path+".", at)
				continue
			}
			r := rows[path]
			found = append(found, field{index: at, Setting: Setting{
				Path: path, Env: envName(path), Flag: flagName(path), Default: r.def, Doc: r.doc,
				Live: live[path], Kind: kindOfSetting(sf.Type),
			}})
		}
	}
	walk(reflect.TypeFor[Config](), "", nil)
	return found
}

// kindOfSetting returns the kind of a type's values.
func kindOfSetting(t reflect.Type) string {
	switch t {
	case reflect.TypeFor[time.Duration]():
		return "duration"
	case reflect.TypeFor[KuboSettings]():
		return "object"
	case reflect.TypeFor[Secret]():
		return "secret"
	}
	switch t.Kind() {
	case reflect.Bool:
		return "true or false"
	case reflect.Int:
		return "number"
	case reflect.Slice:
		return "list"
	case reflect.Map:
		return "map"
	default:
		return "text"
	}
}

// envName returns the environment variable of a path: cluster.ack_timeout is
// UNDERLAY_CLUSTER_ACK_TIMEOUT.
func envName(path string) string {
	return "UNDERLAY_" + strings.ToUpper(strings.ReplaceAll(path, ".", "_"))
}

// flagName returns the flag of a path: cluster.ack_timeout is cluster-ack-timeout.
func flagName(path string) string { return strings.NewReplacer(".", "-", "_", "-").Replace(path) }
