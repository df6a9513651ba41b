package config

import (
	"cmp"
	"os"
	"path/filepath"
	"time"

	kuboconfig "github.com/ipfs/kubo/config"

	"github.com/underlay/underlay/internal/gatewayconf"
	"github.com/underlay/underlay/internal/weburl"
)

// Config has all settings of one peer. [Load] fills it. The zero value is not usable, [Default] is.
// The table in table.go describes each field.
type Config struct {
	Name            string
	DataDir         string
	PublicNetwork   bool
	ShutdownTimeout time.Duration
	DrainDelay      time.Duration
	Cloud           string
	Gateway         Gateway
	API             API
	Access          Access
	PSA             PSA
	S3              S3
	Cluster         Cluster
	Backup          Backup
	Mirror          Mirror
	Traffic         Traffic
	Fetch           Fetch
	Storage         Storage
	Log             Log
	// IPFS has nested settings. See [MergeIPFS].
	IPFS KuboSettings

	// sources maps each setting's path to its source; defaults have no entry. The key settingsFileKey
	// holds the path of the settings file. Copies share it, and it is never written after Load.
	sources map[string]string
}

// Gateway configures the public IPFS gateway.
type Gateway struct {
	Listen string
	// Hosts are in addition to kubo's Gateway.PublicGateways. A leading *. matches one label. * alone
	// matches all hosts that have no other entry.
	Hosts            map[string]Host
	RootRedirect     string
	CodecConversion  bool
	RoutingAPI       kuboconfig.Flag // true, false or unset
	TrustedProxies   []string
	TrustedHeaders   []string
	UnlimitedClients []string
	gatewayconf.Limits
	WithoutKey       string
	AllowedOrigins   []string
	AllowedAddresses []string
	PinnedOnly       bool
	PublicURL        weburl.URL
	Announce         bool
	SitesDomain      string
	DNSServer        string
	TLSListen        string
	ACMEDirectory    weburl.URL
	ACMEEmail        string
	ACMERootsFile    string
	LandingPage      string
	RobotsFile       string
	DenylistDir      string
	Denylists        []weburl.URL
	DenylistInterval time.Duration
	DeniedStatus     int
	PurgeURL         weburl.URL
	PurgeTokenFile   string

	CloudflareZone      string
	CloudflareTokenFile string
	CloudflareURL       weburl.URL

	CacheMiB int
}

// Fetch configures the sources of content that no member has.
type Fetch struct {
	Gateways []weburl.URL
}

// DefaultStallTimeout is the default of API.StallTimeout.
const DefaultStallTimeout = time.Hour

// API configures the private listeners.
type API struct {
	Listen           string
	RESTListen       string
	AdminToken       Secret
	AdminTokenFile   string
	MetricsTokenFile string
	TrustNetwork     bool
	RequireToken     bool
	PublicHTTP       bool
	BehindBalancer   bool
	DialNetworks     []string
	Hosts            []string
	StallTimeout     time.Duration
	UploadMiB        int
	TLSAutomatic     bool
	TLSCert          string
	TLSKey           string
	TLSClientCA      string
}

// HasTLS reports whether the private listeners accept only HTTPS.
func (a API) HasTLS() bool { return a.TLSAutomatic || a.TLSCert != "" }

// Scheme returns the URL scheme of the private listeners, including "://".
func (a API) Scheme() string {
	if a.HasTLS() {
		return "https://"
	}
	return "http://"
}

// Access configures the visibility of pins and keys in the private APIs.
type Access struct {
	Tenants bool
	OIDC    OIDC
}

// OIDC configures the sign-in to the console with OpenID Connect.
type OIDC struct {
	Issuer           string
	ClientID         string
	ClientSecretFile string
	RequestScopes    []string
	GroupsClaim      string
	// Groups maps each group to its space-separated scopes.
	Groups map[string]string
}

// S3 configures the S3 API.
type S3 struct {
	Listen         string
	Domain         string
	Region         string
	CORSOrigins    []string
	TrustedProxies []string
	PublicURL      weburl.URL
	Buckets        string
}

// PSA configures the pinning service.
type PSA struct {
	Listen  string
	AllPins bool
}

// Cluster configures the cluster peer.
type Cluster struct {
	Listen     string
	Secret     Secret
	SecretFile string
	// Peers are discovery sources as in [discover.Parse]. This peer may be among them.
	Peers           []string
	BootstrapExpect int
	Genesis         string
	Announce        []string
	ReplicationMin  int
	// If one of ReplicationMin and ReplicationMax is -1, both must be.
	ReplicationMax int
	AckReplicas    int
	AckTimeout     time.Duration
	Heartbeat      time.Duration
	Voters         int
	DeadAfter      time.Duration
	RepinAfter     time.Duration
	PinWorkers     int
	Slot           string
	Tags           map[string]string
	Edge           bool
}

// Log configures the log, which goes to standard error.
type Log struct {
	Level  string
	Levels map[string]string
	Format string
}

// Default returns the default settings. It reads only HOME from getenv; nil is an empty
// environment. Name stays empty if there is no host name, and DataDir if HOME is not set.
// [Config.Validate] reports both.
func Default(getenv func(string) (string, bool)) Config {
	var c Config
	for _, s := range c.table() {
		if s.Default == "" || s.Path == pathName || s.Path == pathDataDir {
			continue
		}
		if problem := s.setText(s.Default); problem != "" {
			panic("config: default of " + s.Path + " " + problem)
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

// DenylistDir returns the directory of the operator's denylists.
func (c Config) DenylistDir() string {
	return cmp.Or(c.Gateway.DenylistDir, filepath.Join(c.DataDir, "denylists"))
}
