package ipfs

import (
	"fmt"
	"slices"

	"github.com/dustin/go-humanize"
	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	kuboconfig "github.com/ipfs/kubo/config"
	"github.com/ipfs/kubo/core"
	"github.com/ipfs/kubo/core/node/libp2p"
	ma "github.com/multiformats/go-multiaddr"
)

// ApplyFilters gives a running node the Swarm.AddrFilters of its configuration. A new member thus
// needs no restart for them. Open connections stay. Calls must not overlap.
func ApplyFilters(node *core.IpfsNode) error {
	conf, err := node.Repo.Config()
	if err != nil {
		return fmt.Errorf("read the address filters: %w", err)
	}
	wanted := ma.NewFilters()
	for _, text := range conf.Swarm.AddrFilters {
		for _, network := range parseFilter(text).FiltersForAction(ma.ActionDeny) {
			wanted.AddFilter(network, ma.ActionDeny)
			node.Filters.AddFilter(network, ma.ActionDeny)
		}
	}
	for _, network := range node.Filters.FiltersForAction(ma.ActionDeny) {
		if _, ok := wanted.ActionForFilter(network); !ok {
			node.Filters.RemoveLiteral(network)
		}
	}
	return nil
}

// parseFilter parses an entry of Swarm.AddrFilters. An invalid one blocks nothing: the API refuses
// it, and one that is already stored must not keep other settings from applying.
func parseFilter(text string) *ma.Filters {
	filter, _, err := libp2p.AddrFilters([]string{text})()
	if err != nil {
		return ma.NewFilters()
	}
	return filter
}

// UnannouncedAddrs returns the addresses that Addresses.NoAnnounce hides. The nodes of other
// members need them.
func UnannouncedAddrs(node *core.IpfsNode) (hidden []clusterapi.Multiaddr) {
	conf := node.Repo.(nodeRepo).addresses
	if len(conf.NoAnnounce) == 0 {
		return nil
	}
	var all []ma.Multiaddr
	if len(conf.Announce) == 0 {
		all, _ = node.PeerHost.Network().InterfaceListenAddresses() // the next hello tries again
	}
	for _, text := range slices.Concat(conf.Announce, conf.AppendAnnounce) {
		all = append(all, ma.StringCast(text)) // the node has started with it
	}
	announced := OwnAddrs(node)
	for _, addr := range all {
		if addr[0].Code() != ma.P_CIRCUIT && !ma.Contains(announced, addr) {
			hidden = append(hidden, clusterapi.NewMultiaddrWithValue(addr))
		}
	}
	return hidden
}

// The lowest limits of the resource manager that still allow the connections between members.
const (
	minSwarmMemory = 32_000_000
	minSwarmFiles  = 64
)

// isolationError reports a setting that would disconnect members. Equal ones match in errors.Is.
type isolationError string

func (e isolationError) Error() string { return string(e) }

// CheckIsolation returns an error for each value that would disconnect the members' nodes, if all
// of them had it.
func CheckIsolation(node *core.IpfsNode, c *kuboconfig.Config) []error {
	var errs []error
	refuse := func(setting string, value any, remedy string) {
		errs = append(errs, isolationError(fmt.Sprintf("Swarm.%s: %v could disconnect the "+
			"members' nodes from each other; %s", setting, value, remedy)))
	}
	network, limits := c.Swarm.Transports.Network, c.Swarm.ResourceMgr
	if network.TCP == kuboconfig.False {
		refuse("Transports.Network.TCP", false,
			"if they all share another transport, set it in the configuration of the peers")
	}
	for name, flag := range map[string]kuboconfig.Flag{"QUIC": network.QUIC,
		"WebTransport": network.WebTransport, "WebRTCDirect": network.WebRTCDirect} {
		if flag == kuboconfig.True && node.PNetFingerprint != nil {
			refuse("Transports.Network."+name, true, "a node with a swarm.key cannot start with it")
		}
	}
	if limits.MaxMemory != nil {
		// Kubo's own accessor panics on an invalid size, which has its own check.
		text := limits.MaxMemory.OptionalString.WithDefault("")
		if n, err := humanize.ParseBytes(text); err == nil && n > 0 && n < minSwarmMemory {
			refuse("ResourceMgr.MaxMemory", text, "use at least "+humanize.Bytes(minSwarmMemory))
		}
	}
	// The value 0 selects the default, and -1 means no limit.
	if n := limits.MaxFileDescriptors.WithDefault(0); n != 0 && n != -1 && n < minSwarmFiles {
		refuse("ResourceMgr.MaxFileDescriptors", n, fmt.Sprint("use at least ", minSwarmFiles))
	}
	return errs
}
