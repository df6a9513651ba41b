package gatewayconf

// Kinds of gateway hosts.
const (
	// Files, pages and all other formats, under paths such as /ipfs/CID.
	Deserialised = "deserialised"
	// The same, with each CID and name on its own host below this one.
	Subdomain = "subdomain"
	Trustless = "trustless" // only what a client can verify: blocks, CARs and IPNS records
	Website   = "website"   // only the website of the host's own DNSLink
	None      = "none"      // nothing
)

// OtherHosts matches every host that has no other entry. Another name may begin with *., which
// matches one label.
const OtherHosts = "*"

// Host defines what the gateway serves under one host name.
type Host struct {
	// Kind is one of the constants above.
	Kind string `yaml:"kind"`
	// DNSLink is whether to serve the host's own DNSLink as a website. nil: see [Host.ServesDNSLink].
	DNSLink *bool `yaml:"dnslink,omitempty"`
	// Paths are the path prefixes that are served; none: all.
	Paths []string `yaml:"paths,omitempty,flow"`
}

// ServesDNSLink reports whether the host's own website is served. It is, unless the settings or the
// kind forbid it.
func (h Host) ServesDNSLink() bool {
	if h.DNSLink != nil {
		return *h.DNSLink
	}
	return h.Kind != Trustless && h.Kind != None
}

// ServesPaths reports whether the host serves content under paths such as /ipfs/CID.
func (h Host) ServesPaths() bool { return h.Kind != Website && h.Kind != None }

// Paths returns all path prefixes that a host can serve.
func Paths() []string { return []string{"/ipfs", "/ipns", "/routing/v1"} }

// PrivatePath is the path below which features serve links that must stay private. Their secrets
// belong in the query.
const PrivatePath = "/_underlay/"

// UploadPath is the path of upload links. A POST to it needs no gateway key and no work slot, and
// may take any time.
const UploadPath = PrivatePath + "upload"
