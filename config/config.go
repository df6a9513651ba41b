package config

import (
	"os"
	"path/filepath"
	"time"

	"github.com/underlay/underlay/internal/weburl"
)

// Config has all settings of one peer. [Load] fills it. The zero value is not usable, [Default] is.
// The table in settings.go describes each field.
type Config struct {
	Name            string        `yaml:"name"`
	DataDir         string        `yaml:"data_dir"`
	PublicNetwork   bool          `yaml:"public_network"`
	ShutdownTimeout time.Duration `yaml:"shutdown_timeout"`
	DrainDelay      time.Duration `yaml:"drain_delay"`
	Cloud           string        `yaml:"cloud"`
	Gateway         Gateway       `yaml:"gateway"`
	API             API           `yaml:"api"`
	Access          Access        `yaml:"access"`
	PSA             PSA           `yaml:"psa"`
	S3              S3            `yaml:"s3"`
	Cluster         Cluster       `yaml:"cluster"`
	Storage         Storage       `yaml:"storage"`
	Log             Log           `yaml:"log"`
	// IPFS has nested settings. See [MergeIPFS].
	IPFS KuboSettings `yaml:"ipfs"`

	// sources has the source of each value by path; a missing one is the default. At fileItself it has
	// the path of the settings file. Copies share it, and it is never written after Load.
	sources map[string]string
}

// Gateway configures the public IPFS gateway.
type Gateway struct {
	Listen string `yaml:"listen"`
	// Hosts are in addition to kubo's Gateway.PublicGateways. A leading *. matches one label. * alone
	// matches all hosts that have no other entry.
	Hosts                 map[string]Host `yaml:"hosts"`
	RootRedirect          string          `yaml:"root_redirect"`
	CodecConversion       bool            `yaml:"codec_conversion"`
	RoutingAPI            bool            `yaml:"routing_api"`
	TrustedProxies        []string        `yaml:"trusted_proxies"`
	TrustedHeaders        []string        `yaml:"trusted_headers"`
	UnlimitedClients      []string        `yaml:"unlimited_clients"`
	ClientRate            int             `yaml:"client_rate"`
	ClientBurst           int             `yaml:"client_burst"`
	ClientRequests        int             `yaml:"client_requests"`
	ClientConnections     int             `yaml:"client_connections"`
	MaxConnections        int             `yaml:"max_connections"`
	MaxConcurrentRequests int             `yaml:"max_concurrent_requests"`
	RetrievalTimeout      time.Duration   `yaml:"retrieval_timeout"`
	MaxRequestDuration    time.Duration   `yaml:"max_request_duration"`
	MinSendRate           int             `yaml:"min_send_rate"`
	MaxReadPause          time.Duration   `yaml:"max_read_pause"`
	MaxPathLength         int             `yaml:"max_path_length"`
	MaxPathDepth          int             `yaml:"max_path_depth"`
	MaxHeaderBytes        int             `yaml:"max_header_bytes"`
	MaxFileSize           int             `yaml:"max_file_size"`
	MaxResponseSize       int             `yaml:"max_response_size"`
	MaxRangeFileSize      int             `yaml:"max_range_file_size"`
	MaxDirectoryEntries   int             `yaml:"max_directory_entries"`
	PinnedOnly            bool            `yaml:"pinned_only"`
	PublicURL             weburl.URL      `yaml:"public_url"`
	SitesDomain           string          `yaml:"sites_domain"`
	DNSServer             string          `yaml:"dns_server"`
	TLSListen             string          `yaml:"tls_listen"`
	ACMEDirectory         weburl.URL      `yaml:"acme_directory"`
	ACMEEmail             string          `yaml:"acme_email"`
	ACMERootsFile         string          `yaml:"acme_roots_file"`
	LandingPage           string          `yaml:"landing_page"`
	RobotsFile            string          `yaml:"robots_file"`
	DenylistDir           string          `yaml:"denylist_dir"`
	Denylists             []weburl.URL    `yaml:"denylists"`
	DenylistInterval      time.Duration   `yaml:"denylist_interval"`
	DeniedStatus          int             `yaml:"denied_status"`
	PurgeURL              weburl.URL      `yaml:"purge_url"`
	PurgeTokenFile        string          `yaml:"purge_token_file"`
	CacheMiB              int             `yaml:"cache_mib"`
}

// API configures the private listeners.
type API struct {
	Listen           string   `yaml:"listen"`
	RESTListen       string   `yaml:"rest_listen"`
	AdminToken       Secret   `yaml:"admin_token"`
	AdminTokenFile   string   `yaml:"admin_token_file"`
	MetricsTokenFile string   `yaml:"metrics_token_file"`
	TrustNetwork     bool     `yaml:"trust_network"`
	RequireToken     bool     `yaml:"require_token"`
	DialNetworks     []string `yaml:"dial_networks"`
	Hosts            []string `yaml:"hosts"`
	// With TLSCert and TLSKey the listeners accept only HTTPS.
	TLSCert     string `yaml:"tls_cert"`
	TLSKey      string `yaml:"tls_key"`
	TLSClientCA string `yaml:"tls_client_ca"`
}

// Access configures the visibility of pins and keys in the private APIs.
type Access struct {
	Tenants bool `yaml:"tenants"`
	OIDC    OIDC `yaml:"oidc"`
}

// OIDC configures the sign-in to the console with OpenID Connect.
type OIDC struct {
	Issuer           string `yaml:"issuer"`
	ClientID         string `yaml:"client_id"`
	ClientSecretFile string `yaml:"client_secret_file"`
	GroupsClaim      string `yaml:"groups_claim"`
	// Groups has the scopes of each group, separated by blanks.
	Groups map[string]string `yaml:"groups"`
}

// S3 configures the S3 API.
type S3 struct {
	Listen    string     `yaml:"listen"`
	Domain    string     `yaml:"domain"`
	Region    string     `yaml:"region"`
	PublicURL weburl.URL `yaml:"public_url"`
}

// PSA configures the pinning service.
type PSA struct {
	Listen string `yaml:"listen"`
}

// Cluster configures the cluster peer.
type Cluster struct {
	Listen     string `yaml:"listen"`
	Secret     Secret `yaml:"secret"`
	SecretFile string `yaml:"secret_file"`
	// Peers are places as in [discover.Parse]. This peer may be among them.
	Peers           []string `yaml:"peers"`
	BootstrapExpect int      `yaml:"bootstrap_expect"`
	Genesis         string   `yaml:"genesis"`
	Announce        []string `yaml:"announce"`
	ReplicationMin  int      `yaml:"replication_min"`
	// If one of ReplicationMin and ReplicationMax is -1, both must be.
	ReplicationMax int               `yaml:"replication_max"`
	AckReplicas    int               `yaml:"ack_replicas"`
	AckTimeout     time.Duration     `yaml:"ack_timeout"`
	Heartbeat      time.Duration     `yaml:"heartbeat"`
	DeadAfter      time.Duration     `yaml:"dead_after"`
	RepinAfter     time.Duration     `yaml:"repin_after"`
	PinWorkers     int               `yaml:"pin_workers"`
	Slot           string            `yaml:"slot"`
	Tags           map[string]string `yaml:"tags"`
}

// Log configures the log, which goes to standard error.
type Log struct {
	Level  string            `yaml:"level"`
	Levels map[string]string `yaml:"levels"`
	Format string            `yaml:"format"`
}

// Default returns the default settings. It reads only HOME from getenv; nil is an empty
// environment. Without a host name the name stays empty, without HOME the data directory.
// [Config.Validate] reports both.
func Default(getenv func(string) (string, bool)) Config {
	var c Config
	for _, f := range fields() {
		if f.Default == "" || f.Path == pathName || f.Path == pathDataDir {
			continue
		}
		if problem := f.setText(&c, f.Default); problem != "" {
			panic("config: default of " + f.Path + " " + problem)
		}
	}
	if name, err := os.Hostname(); err == nil {
		c.Name = name
	}
	if home, ok := lookup(getenv, "HOME"); ok && home != "" {
		c.DataDir = filepath.Join(home, ".underlay")
	}
	return c
}

// lookup calls getenv, which may be nil.
func lookup(getenv func(string) (string, bool), key string) (string, bool) {
	if getenv == nil {
		return "", false
	}
	return getenv(key)
}
