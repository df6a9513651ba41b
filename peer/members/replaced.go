package members

import (
	"slices"
	"strings"

	ma "github.com/multiformats/go-multiaddr"

	"github.com/underlay/underlay/consensus/pinset"
)

// Replaced reports whether a new member runs in place of a silent one, whose cluster data is thus
// lost. That is so if both have the same node. Otherwise the names of their machines decide, if
// both are known. Otherwise both must have the same name, which no other member has.
//
// An address proves nothing, because clouds and Kubernetes reuse addresses.
func Replaced(silent, fresh pinset.MemberRecord, others []pinset.MemberRecord) bool {
	old, err := decodeMember(silent)
	if err != nil || old.Removed {
		return false
	}
	now, err := decodeMember(fresh)
	switch {
	case err != nil:
		return false
	case old.Node != "" && old.Node == now.Node:
		return true
	case old.Machine != "" && now.Machine != "":
		return old.Machine == now.Machine
	case old.Name == "" || old.Name != now.Name || old.isNamedAfterAddr():
		return false
	}
	return !slices.ContainsFunc(others, func(r pinset.MemberRecord) bool {
		other, err := decodeMember(r)
		return err == nil && other.Name == old.Name
	})
}

// isNamedAfterAddr reports whether a member's name contains one of its IP addresses. EC2's default
// host names do, such as ip-10-0-0-5, so they are reused together with the address.
func (m member) isNamedAfterAddr() bool {
	dashed := strings.NewReplacer(".", "-", ":", "-")
	return slices.ContainsFunc(m.Addrs, func(addr ma.Multiaddr) bool {
		return strings.Contains(dashed.Replace(m.Name), dashed.Replace(ipOf(addr)))
	})
}
