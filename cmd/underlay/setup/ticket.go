package setup

import (
	"bytes"
	"compress/gzip"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/netip"
	"path/filepath"
	"slices"
	"strings"

	"github.com/underlay/underlay/config"
)

// ticket is all that a new host needs from a member.
type ticket struct {
	// Settings is a settings file. It has cluster.peers and cluster.bootstrap_expect for the new host.
	Settings string `json:"settings"`
	// Files has the content of each carried file, by its setting.
	Files    map[string][]byte `json:"files"`
	SwarmKey []byte            `json:"swarm_key,omitempty"`
}

const (
	// ticketPrefix begins the text of a ticket. The rest is JSON, compressed with gzip, in base64.
	// The checksum of gzip reveals a ticket that was damaged on its way.
	ticketPrefix = "underlay-ticket-"
	// maxTicket bounds a ticket, as text and unpacked.
	maxTicket = 1 << 20

	base64Letters = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_"
)

func (t ticket) encode() string {
	var packed bytes.Buffer
	zip := gzip.NewWriter(&packed)
	_ = json.NewEncoder(zip).Encode(t) // text always encodes, and a buffer takes everything
	_ = zip.Close()
	return ticketPrefix + base64.RawURLEncoding.EncodeToString(packed.Bytes())
}

var errDamagedTicket = errors.New("the ticket is incomplete or damaged; copy all of it again")

// parseTicket finds a ticket in a text, such as the whole output of a command. A ticket may be
// broken into lines. The errors quote nothing of the text.
func parseTicket(text string) (t ticket, err error) {
	_, rest, ok := strings.Cut(text, ticketPrefix)
	if !ok {
		return t, fmt.Errorf("this is not a ticket, which begins with %q; \"underlay peers invite "+
			"HOST\" prints one on a member", ticketPrefix)
	}
	// Other text may follow. It is decoded as far as possible, and gzip ignores it.
	letters := strings.Join(strings.Fields(rest), "")
	letters = letters[:len(letters)-len(strings.TrimLeft(letters, base64Letters))]
	packed, _ := base64.RawURLEncoding.DecodeString(letters)
	zip, err := gzip.NewReader(bytes.NewReader(packed))
	if err != nil {
		return t, errDamagedTicket
	}
	zip.Multistream(false)
	plain, err := io.ReadAll(io.LimitReader(zip, maxTicket))
	if err != nil {
		return t, errDamagedTicket
	}
	d := json.NewDecoder(bytes.NewReader(plain))
	d.DisallowUnknownFields()
	if d.Decode(&t) != nil {
		return t, errNewerTicket
	}
	return t, nil
}

var errNewerTicket = errors.New("the ticket is from another release; install the members' release " +
	"on this host")

// settings returns the ticket's settings, once it has checked that the ticket has only what a member
// puts into one.
func (t ticket) settings() (config.Config, error) {
	c, err := config.Document{Name: "the ticket", Text: []byte(t.Settings)}.Read(nil)
	if err != nil {
		return c, fmt.Errorf("%w\n%w", errNewerTicket, err)
	}
	unknown := maps.Clone(t.Files)
	for _, f := range carriedFiles() {
		delete(unknown, f.setting)
	}
	foreign := func(s config.Setting) bool { return c.IsSet(s.Path) && !travels(s) }
	if len(unknown) > 0 || slices.ContainsFunc(config.Settings(), foreign) {
		return c, errNewerTicket
	}
	if _, err := config.Secret(t.Files[secretFile().setting]).Bytes(); err != nil ||
		len(c.Cluster.Peers) == 0 {
		return c, errDamagedTicket
	}
	if t.SwarmKey != nil && c.IsPublicByDefault() {
		c.PublicNetwork = false
	}
	return c, nil
}

// mustAgree reports whether a new host must have the cluster's value of a setting.
func mustAgree(s config.Setting, edge bool) bool {
	return s.MustAgree(edge) || s.Path == "public_network"
}

// travels reports whether a ticket may have a setting. The others describe one host, or name files
// that a ticket does not carry.
func travels(s config.Setting) bool {
	section, _, _ := strings.Cut(s.Path, ".")
	return mustAgree(s, false) || !isCarried(s.Path) && slices.Contains([]string{
		"gateway", "api", "access", "psa", "s3", "cluster", "traffic", "fetch", "ipfs",
	}, section) && !slices.Contains([]string{
		"gateway.landing_page", "gateway.robots_file", "gateway.denylist_dir", "gateway.cache_mib",
		"api.tls_cert", "api.tls_key", "api.tls_client_ca", "api.trust_network", "api.upload_mib",
		"cluster.announce", "cluster.genesis", "cluster.slot", "cluster.tags", "cluster.edge",
	}, s.Path)
}

// newTicket returns the ticket of a member with these settings and this secret in use. The new host
// gets cluster.peers and cluster.bootstrap_expect as they are in c. left has the member's further
// settings and its denylists, which the operator may want there too.
func newTicket(c config.Config, secret []byte) (t ticket, left []string, err error) {
	t.Files = map[string][]byte{secretFile().setting: secret}
	for _, f := range carriedFiles()[1:] {
		data, err := f.read(c)
		if err != nil {
			return t, nil, err
		}
		if data != nil {
			t.Files[f.setting] = data
		}
	}
	if t.SwarmKey, err = readSwarmKey(c.DataDir); err != nil {
		return t, nil, err
	}
	c.IPFS, left = portableKuboSettings(c.IPFS)
	if lists, _ := filepath.Glob(filepath.Join(c.DenylistDir(), "*.deny")); len(lists) > 0 {
		left = append(left, c.DenylistDir())
	}
	if slices.Contains(localListeners(c, true), "cluster.listen") { // entries assume the same port
		c.Cluster.Listen = net.JoinHostPort("::", portOf(c.Cluster.Listen))
	}
	local := localListeners(c, t.Files[adminTokenFile().setting] != nil)
	doc, defaults := config.Document{Name: "the ticket"}, config.Default(nil)
	for _, s := range config.Settings() {
		switch {
		case slices.Contains([]string{"name", "data_dir", "drain_delay", "shutdown_timeout"}, s.Path),
			isCarried(s.Path):
		// The new host may have other defaults for these three, also after a rollback.
		case c.Agrees(defaults, s.Path) && s.Path != "gateway.listen" && s.Path != "public_network" &&
			(s.Path != "s3.buckets" || c.S3.Buckets == ""):
		case !travels(s) || slices.Contains(local, s.Path):
			left = append(left, s.Path)
		default:
			if doc, err = doc.Set(s.Path, c, ""); err != nil {
				return t, nil, err
			}
		}
	}
	t.Settings = string(doc.Text)
	return t, left, nil
}

// portableKuboSettings returns kubo's settings without the sections that describe one host, and the
// paths of those.
func portableKuboSettings(all config.KuboSettings) (portable config.KuboSettings, left []string) {
	portable = maps.Clone(all)
	for _, section := range []string{"Addresses", "Datastore", "Identity", "Mounts"} {
		if _, ok := all[section]; ok {
			delete(portable, section)
			left = append(left, "ipfs."+section)
		}
	}
	return portable, left
}

// localListeners returns the listeners that another host must not copy: those on one address of
// this machine, and the open APIs if that host would lack their credential or their certificates.
func localListeners(c config.Config, hasToken bool) (paths []string) {
	for _, l := range c.Listeners() {
		host, _, _ := net.SplitHostPort(l.Addr)
		ip, _ := netip.ParseAddr(host) // the zero value for a name
		private := !strings.HasPrefix(l.Setting, "gateway.") && l.Setting != "cluster.listen"
		switch {
		case host == "localhost" || ip.IsLoopback():
		case host != "" && !ip.IsUnspecified(), private && c.API.TLSCert+c.API.TLSClientCA != "",
			!hasToken && slices.Contains(c.ExposedListeners(), l.Setting):
			paths = append(paths, l.Setting)
		}
	}
	return paths
}
