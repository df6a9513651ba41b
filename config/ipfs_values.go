package config

import (
	"errors"
	"fmt"
	"net/url"
	"regexp"
	"strings"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/ipfs/boxo/gateway"
	kubo "github.com/ipfs/kubo/config"
	kubop2p "github.com/ipfs/kubo/core/node/libp2p"
	"github.com/libp2p/go-libp2p/core/peer"
	rcmgr "github.com/libp2p/go-libp2p/p2p/host/resource-manager"
	ma "github.com/multiformats/go-multiaddr"

	"github.com/underlay/underlay/internal/parse"
)

// CheckIPFSValues returns a *[Fault] for each value that kubo accepts in its configuration, but
// fails on or misreads when it uses the value. It runs the parsers that kubo will use.
//
// It is separate from [MergeIPFS], because a cluster may have stored such a value. That must not
// keep its other settings from applying.
func CheckIPFSValues(c *kubo.Config) []error {
	var errs []error
	for _, f := range checkValues(c) {
		errs = append(errs, f)
	}
	return errs
}

func checkValues(c *kubo.Config) faults {
	var fs faults
	for _, s := range append(addressTexts(c), otherTexts(c)...) {
		for i, text := range s.texts {
			err := parse.CheckWords(text)
			if err == nil {
				err = s.parse(text)
			}
			if err == nil {
				continue
			}
			// The parsers' errors repeat the value, which may have a secret.
			if len(s.texts) > 1 {
				fs.add(pathIPFS+"."+s.path, "entry %d must be %s", i+1, s.want)
			} else {
				fs.add(pathIPFS+"."+s.path, "must be %s", s.want)
			}
			fs.causedBy(text)
		}
	}
	checkNumbers(c, &fs)
	checkCustomRouting(c, &fs)
	return fs
}

// textSetting holds the values of one setting, with their parser.
type textSetting struct {
	path  string
	texts []string
	format
}

// format is the syntax of a setting's value: a description for errors, and a parser.
type format struct {
	want  string
	parse func(string) error
}

// formatOf returns the format of a parser with a result.
func formatOf[T any](want string, parse func(string) (T, error)) format {
	return format{want, func(text string) error {
		_, err := parse(text)
		return err
	}}
}

// or returns a format that also accepts a word.
func (f format) or(word string) format {
	return format{f.want, func(text string) error {
		if text == word {
			return nil
		}
		return f.parse(text)
	}}
}

// nonEmpty returns a list of one text, or nil for "".
func nonEmpty(text string) []string {
	if text == "" {
		return nil
	}
	return []string{text}
}

func addressTexts(c *kubo.Config) []textSetting {
	address := formatOf("a multiaddr, such as /ip4/192.0.2.1/tcp/4001", ma.NewMultiaddr)
	const node = "the multiaddr of a node with its ID, such as /ip4/192.0.2.1/tcp/4001/p2p/ID"
	filter := format{"a network, such as /ip4/192.0.2.0/ipcidr/24", parseFilter}
	return []textSetting{
		{"Addresses.Swarm", c.Addresses.Swarm, address},
		{"Addresses.Announce", c.Addresses.Announce, address},
		{"Addresses.AppendAnnounce", c.Addresses.AppendAnnounce, address},
		{"Addresses.NoAnnounce", c.Addresses.NoAnnounce, address}, // a network is a multiaddr too
		{"Bootstrap", c.Bootstrap, formatOf(node, peer.AddrInfoFromString).or(kubo.AutoPlaceholder)},
		{"Routing.IgnoreProviders", c.Routing.IgnoreProviders, formatOf("a peer ID", peer.Decode)},
		{"Swarm.AddrFilters", c.Swarm.AddrFilters, filter},
		{"Swarm.RelayClient.StaticRelays", c.Swarm.RelayClient.StaticRelays,
			formatOf(node, peer.AddrInfoFromString)},
		{"Swarm.ResourceMgr.Allowlist", c.Swarm.ResourceMgr.Allowlist,
			format{filter.want + ", or an IP address as a multiaddr", parseAllowed}},
	}
}

const (
	wantSize   = "a size such as 10GB or 1.5GiB, with a point for decimals"
	wantWebURL = "a URL that begins with https:// or http://"
)

func otherTexts(c *kubo.Config) []textSetting {
	size := format{wantSize, parseKuboSize}
	duration := formatOf("a duration such as 90m or 24h", time.ParseDuration)
	web := format{wantWebURL, parseWebURL}
	all := []textSetting{
		{"AutoConf.URL", nonEmpty(c.AutoConf.URL.WithDefault("")), web},
		{"AutoTLS.CAEndpoint", nonEmpty(c.AutoTLS.CAEndpoint.WithDefault("")), web},
		{"AutoTLS.RegistrationEndpoint", nonEmpty(c.AutoTLS.RegistrationEndpoint.WithDefault("")), web},
		{"Datastore.GCPeriod", nonEmpty(c.Datastore.GCPeriod), duration},
		{"Datastore.StorageMax", nonEmpty(c.Datastore.StorageMax), size},
		{"Gateway.MaxRangeRequestFileSize", sizeText(c.Gateway.MaxRangeRequestFileSize), size},
		{"HTTPRetrieval.MaxBlockSize", nonEmpty(c.HTTPRetrieval.MaxBlockSize.WithDefault("")), size},
		{"Import.UnixFSHAMTDirectorySizeThreshold",
			sizeText(&c.Import.UnixFSHAMTDirectorySizeThreshold), size},
		{"Internal.UnixFSShardingSizeThreshold",
			nonEmpty(c.Internal.UnixFSShardingSizeThreshold.WithDefault("")), size},
		{"Ipns.DelegatedPublishers", c.Ipns.DelegatedPublishers, web.or(kubo.AutoPlaceholder)},
		{"Routing.DelegatedRouters", c.Routing.DelegatedRouters, web.or(kubo.AutoPlaceholder)},
		{"Swarm.ResourceMgr.MaxMemory", sizeText(c.Swarm.ResourceMgr.MaxMemory), size},
	}
	for _, name := range sortedKeys(c.API.Authorizations) {
		if scope := c.API.Authorizations[name]; scope != nil {
			all = append(all, textSetting{"API.Authorizations." + name + ".AuthSecret",
				nonEmpty(scope.AuthSecret), format{"a token, bearer:TOKEN or basic:USER:PASSWORD",
					parseAuthSecret}})
		}
	}
	for _, domain := range sortedKeys(c.DNS.Resolvers) {
		all = append(all,
			textSetting{"DNS.Resolvers." + domain, []string{domain},
				format{"under a domain that ends with a dot, such as eth.", parseResolverDomain}},
			textSetting{"DNS.Resolvers." + domain, nonEmpty(c.DNS.Resolvers[domain]),
				web.or(kubo.AutoPlaceholder)})
	}
	for _, name := range sortedKeys(c.Pinning.RemoteServices) {
		at, service := "Pinning.RemoteServices."+name, c.Pinning.RemoteServices[name]
		all = append(all, textSetting{at + ".API.Endpoint", nonEmpty(service.API.Endpoint), web},
			textSetting{at + ".Policies.MFS.RepinInterval", nonEmpty(service.Policies.MFS.RepinInterval),
				duration})
	}
	return all
}

func sizeText(size *kubo.OptionalBytes) []string {
	if size == nil {
		return nil
	}
	return nonEmpty(size.OptionalString.WithDefault(""))
}

// thousands matches a size whose commas separate groups of three digits.
var thousands = regexp.MustCompile(`^[1-9][0-9]{0,2}(,[0-9]{3})+([^0-9,][^,]*)?$`)

// parseKuboSize also refuses a decimal comma, which kubo drops: it reads 10,5GB as 105 GB.
func parseKuboSize(text string) error {
	if strings.Contains(text, ",") && !thousands.MatchString(text) {
		return errors.New("a decimal comma")
	}
	_, err := humanize.ParseBytes(text)
	return err
}

func parseWebURL(text string) error {
	u, err := url.Parse(text)
	if err == nil && !isWeb(u) {
		return fmt.Errorf("scheme %q", u.Scheme)
	}
	return err
}

func parseFilter(text string) error {
	_, _, err := kubop2p.AddrFilters([]string{text})()
	return err
}

func parseAllowed(text string) error {
	address, err := ma.NewMultiaddr(text)
	if err != nil {
		return err
	}
	return new(rcmgr.Allowlist).Add(address)
}

func parseAuthSecret(text string) error {
	if kubo.ConvertAuthSecret(text) == "" {
		return errors.New("an unknown kind of secret")
	}
	return nil
}

func parseResolverDomain(domain string) error {
	_, err := gateway.NewDNSResolver(map[string]string{domain: ""})
	return err
}
