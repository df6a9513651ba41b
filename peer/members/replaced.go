package members

import (
	"slices"

	"github.com/underlay/underlay/consensus/pinset"
)

// Replaced reports whether a fresh member has taken the place of a silent one, whose disk is thus
// empty or gone. If both records name their machine, that decides. Otherwise the fresh member must
// share an address or a name with the silent one that no other member has: loopback addresses,
// container addresses and default names can be the same on all hosts.
func Replaced(silent, fresh pinset.MemberRecord, others []pinset.MemberRecord) bool {
	old, err := decodeMember(silent)
	if err != nil || old.Removed {
		return false
	}
	now, err := decodeMember(fresh)
	if err != nil {
		return false
	}
	if old.Machine != "" && now.Machine != "" {
		return old.Machine == now.Machine
	}
	taken := make(map[string]bool)
	for _, r := range others {
		if m, err := decodeMember(r); err == nil {
			for _, mark := range m.identifiers() {
				taken[mark] = true
			}
		}
	}
	marks := now.identifiers()
	return slices.ContainsFunc(old.identifiers(), func(mark string) bool {
		return !taken[mark] && slices.Contains(marks, mark)
	})
}

// identifiers returns the name and the addresses of a member.
func (m member) identifiers() (all []string) {
	if m.Name != "" {
		all = append(all, m.Name)
	}
	for _, a := range m.Addrs {
		all = append(all, a.String())
	}
	return all
}
