package settings

import (
	"errors"
	"fmt"
	"net/http"
	"reflect"
	"slices"

	kuboconfig "github.com/ipfs/kubo/config"

	"github.com/underlay/underlay/internal/httperr"
)

// perPeerPaths lists the settings that are specific to each peer. Addresses.NoAnnounce is shared,
// because the profile server sets it.
func perPeerPaths() []Path {
	return []Path{
		{"Identity"}, {"Datastore", "Spec"}, {"Mounts"}, {"Addresses", "API"}, {"Addresses", "Gateway"},
		{"Addresses", "Swarm"}, {"Addresses", "Announce"}, {"Addresses", "AppendAnnounce"},
	}
}

// privateNetworkPaths lists the settings that keep a node out of the public network. Settings that
// only name other nodes, such as Bootstrap, may be changed: the node connects only to nodes that
// were named.
func privateNetworkPaths() []Path {
	return []Path{
		{"AutoConf"}, {"AutoTLS"}, {"AutoNAT", "ServiceMode"}, {"Discovery", "MDNS", "Enabled"},
		{"HTTPRetrieval", "Enabled"},
		{"Provide", "Enabled"}, {"Routing", "Type"}, {"Routing", "LoopbackAddressesOnLanDHT"},
		{"Swarm", "DisableNatPortMap"},
		{"Swarm", "EnableHolePunching"}, {"Swarm", "RelayClient", "Enabled"},
		{"Swarm", "RelayService", "Enabled"},
	}
}

// layers compute the configuration of a peer's node from its default one.
type layers struct {
	public bool // the node joins the public network
	// override applies the operator's own configuration; may be nil.
	override func(*kuboconfig.Config) error
	validate func(*kuboconfig.Config) []error // may be nil
	base     Tree                             // the default
}

// locked lists the paths that the API cannot change on this peer.
func (l layers) locked() []Path {
	if l.public {
		return perPeerPaths()
	}
	return append(perPeerPaths(), privateNetworkPaths()...)
}

// effective returns the configuration of the node: the default, then the replicated settings, the
// peer's own settings and the operator's own configuration, each overriding the one before. It
// fails if a node could not start with the result.
func (l layers) effective(shared overlay) (Tree, error) {
	tree := Apply(l.base, shared.changes)
	tree = Apply(tree, copyPaths(tree, l.base, l.locked()))
	own, err := l.ownChanges(tree)
	if err != nil {
		return nil, err
	}
	tree = Apply(tree, own)
	return tree, l.check(tree)
}

// errCasing reports a setting that appears twice in the file, in different casing. Kubo ignores the
// casing.
var errCasing = errors.New("a setting appears twice, in different casing")

// check finds names whose casing differs from kubo's, because with them the tree and its layers
// disagree.
func (l layers) check(tree Tree) error {
	own, err := l.ownChanges(tree)
	if err != nil {
		return err
	}
	if len(own) > 0 {
		return fmt.Errorf("%s: %w", own[0].Path, errCasing)
	}
	conf, err := kuboconfig.FromMap(tree)
	if err != nil {
		return err
	}
	read, err := kuboconfig.ToMap(conf)
	if err != nil {
		return err
	}
	for _, path := range l.locked() {
		written, _ := lookup(tree, path)
		if parsed, _ := lookup(read, path); !reflect.DeepEqual(parsed, written) {
			return fmt.Errorf("%s: %w", path, errCasing)
		}
	}
	return nil
}

// ownChanges lists the changes that the operator's own configuration makes in a tree.
func (l layers) ownChanges(tree Tree) ([]Change, error) {
	conf, err := kuboconfig.FromMap(tree)
	if err != nil {
		return nil, err
	}
	if l.override == nil {
		return nil, nil
	}
	before, err := kuboconfig.ToMap(conf)
	if err != nil {
		return nil, err
	}
	if err := l.override(conf); err != nil {
		return nil, err
	}
	after, err := kuboconfig.ToMap(conf)
	if err != nil {
		return nil, err
	}
	return Diff(before, after), nil
}

// newFaults returns the faults of next that before does not have. Another bad value of the same
// setting is a new fault, although its message is the same.
func (l layers) newFaults(before, next Tree) error {
	if l.validate == nil {
		return nil
	}
	was, wasErr := kuboconfig.FromMap(before)
	is, isErr := kuboconfig.FromMap(next)
	if err := errors.Join(wasErr, isErr); err != nil {
		return err
	}
	known := errors.Join(l.validate(was)...)
	return errors.Join(slices.DeleteFunc(l.validate(is), func(fault error) bool {
		return errors.Is(known, fault)
	})...)
}

// refusal marks a forbidden change, which has changed nothing.
func refusal(err error) error { return httperr.With(http.StatusForbidden, err) }

// refuse returns an error if a change is not allowed. asked is the requested configuration, and
// next the one that the node would get.
func (l layers) refuse(changes []Change, requested, next Tree) error {
	for _, c := range changes {
		want, there := lookup(requested, c.Path)
		got, has := lookup(next, c.Path)
		if there == has && reflect.DeepEqual(want, got) {
			continue
		}
		if path, ok := affectedPath(perPeerPaths(), c.Path); ok {
			return refusal(fmt.Errorf("%s is each peer's own and cannot be changed through the API; "+
				"set it in the configuration of the peers", path))
		}
		if path, ok := affectedPath(l.locked(), c.Path); ok {
			return refusal(fmt.Errorf("%s keeps the node out of the public network (public_network is "+
				"false) and cannot be changed "+
				"through the API; set it in the configuration of the peers", path))
		}
		return refusal(fmt.Errorf("%s is set by this peer's own configuration (ipfs.%[1]s) and cannot "+
			"be changed through the API", c.Path))
	}
	return nil
}

// affectedPath returns the listed setting that a change at a path affects. It may be at the path,
// above or below.
func affectedPath(list []Path, at Path) (Path, bool) {
	for _, path := range list {
		if at.within(path) {
			return at, true
		}
		if path.within(at) {
			return path, true
		}
	}
	return nil, false
}
