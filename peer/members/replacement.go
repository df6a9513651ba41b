package members

import (
	"context"
	"slices"
	"strings"

	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"

	"github.com/underlay/underlay/consensus/pinset"
)

// IsReplaced reports whether a new member has taken the place of a silent member, whose cluster
// data is thus lost. The first of these rules that applies decides:
//
//   - If both members have the same node, the result is true.
//   - If the machines of both members are known, they must be the same machine.
//   - Both members must have the same name, and no other member may have it. A name that
//     contains the silent member's IP address does not count.
//
// An address proves nothing, because clouds and Kubernetes reuse addresses.
func IsReplaced(silent, fresh pinset.MemberRecord, others []pinset.MemberRecord) bool {
	old, err := decodeMember(silent)
	if err != nil || old.Removed {
		return false
	}
	newcomer, err := decodeMember(fresh)
	switch {
	case err != nil:
		return false
	case old.Node != "" && old.Node == newcomer.Node:
		return true
	case old.Machine != "" && newcomer.Machine != "":
		return old.Machine == newcomer.Machine
	case old.Name == "" || old.Name != newcomer.Name || old.isNamedAfterAddr():
		return false
	}
	return !slices.ContainsFunc(others, func(r pinset.MemberRecord) bool {
		other, err := decodeMember(r)
		return err == nil && other.Name == old.Name
	})
}

// HasReplacement reports whether the leader will remove a silent member in favour of a new one,
// as far as this peer can tell. It reports false if the records cannot be read.
func (m *Membership) HasReplacement(ctx context.Context, silent peer.ID) bool {
	stored, err := m.o.Consensus.Members(ctx)
	i := slices.IndexFunc(stored, func(r pinset.MemberRecord) bool { return r.ID == silent })
	if err != nil || i < 0 {
		return false
	}
	spares, err := m.o.Consensus.RaftConfig.Spares(ctx)
	if err != nil {
		return false
	}
	established := slices.Concat(spares, m.o.Consensus.RaftConfig.Voters())
	members := m.sortedMembers(ctx)
	running := slices.DeleteFunc(slices.Clone(stored), func(r pinset.MemberRecord) bool {
		return r.ID == silent || !slices.Contains(members, r.ID) || !m.Contacts.Responds(r.ID)
	})
	for j, fresh := range running {
		if !slices.Contains(established, fresh.ID) &&
			IsReplaced(stored[i], fresh, slices.Concat(running[:j], running[j+1:])) {
			return true
		}
	}
	return false
}

// isNamedAfterAddr reports whether a member's name contains one of its IP addresses. EC2's default
// host names do, such as ip-10-0-0-5, so they are reused together with the address.
func (m member) isNamedAfterAddr() bool {
	dashed := strings.NewReplacer(".", "-", ":", "-")
	return slices.ContainsFunc(m.Addrs, func(addr ma.Multiaddr) bool {
		return strings.Contains(dashed.Replace(m.Name), dashed.Replace(ipOf(addr)))
	})
}
