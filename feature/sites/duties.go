package sites

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/duty"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/consensus/space"
	"github.com/underlay/underlay/feature/sites/domains"
	"github.com/underlay/underlay/peer/shared/keys"
)

// batch bounds the values that one run of a duty deletes.
const batch = 500

// Duties returns the leader's work for names.
func (s *Sites) Duties() []duty.Duty {
	duties := []duty.Duty{{Name: "end old versions of names", Every: time.Minute, Do: s.tidy}}
	if s.o.Purge != nil {
		duties = append(duties, duty.Duty{Name: "purge the CDN of changed names",
			Every: 100 * time.Millisecond, Space: space.Purge, Do: s.purge})
	}
	return duties
}

// tidy removes old versions, old history, and plain names without a key.
func (s *Sites) tidy(ctx context.Context) (more bool, err error) {
	all, err := s.all(ctx)
	if err != nil {
		return false, err
	}
	var ops []pinset.Op
	var failed error
	for _, n := range all {
		left := n.Site
		switch trim(&left, s.now()); {
		case !n.exists() && n.stored.Revision != 0:
			ops = append(ops, s.published.Delete(n.stored))
		case len(left.Versions) < len(n.Versions),
			n.stored.Revision != 0 && n.Current() != n.stored.Value.Current():
			_, err := s.commit(consensus.WithMaintenance(ctx), change{of: n, account: n.Account,
				edit: func(context.Context, *keys.Site) error { return nil }})
			failed = errors.Join(failed, err)
		}
	}
	history, err := s.o.State.Values(consensus.WithStale(ctx), s.history.Prefix)
	for _, v := range history[min(len(history), keptChanges):] {
		ops = append(ops, pinset.DelValueOp(v.Key))
	}
	for some := range slices.Chunk(ops, batch) {
		_, err := s.o.State.Commit(ctx, some...)
		failed = errors.Join(failed, err)
	}
	return false, errors.Join(failed, err)
}

// purge lists the content that a CDN must drop after a change.
type purge struct {
	Paths []string `json:"paths"`
	Hosts []string `json:"hosts"`
}

func (s *Sites) purgeOf(st *step) purge {
	out := purge{Paths: []string{"/ipns/" + st.after.IPNS, "/ipns/" + st.of.key.Name.Peer().String()}}
	for _, address := range unique(append(addressesOf(st.before.Site), addressesOf(st.after)...)) {
		out.Paths = append(out.Paths, "/ipns/"+address)
		if strings.Contains(address, ".") {
			out.Hosts = append(out.Hosts, address, domains.WWWCounterpart(address))
		} else if host := s.o.Domains.HostOf(address); host != "" {
			out.Paths, out.Hosts = append(out.Paths, "/ipns/"+host), append(out.Hosts, host)
		}
	}
	return out
}

// purge sends the pending purges to the CDN. It need not wait for the other peers, because each
// asks the leader before it resolves a name.
func (s *Sites) purge(ctx context.Context) (more bool, err error) {
	open, err := s.purges.Readable(consensus.WithStale(ctx), func(u records.Unreadable) {
		s.o.Logger.Error("a purge is unreadable; the CDN may still serve an earlier version",
			"error", u.Err)
	})
	if err != nil || len(open) == 0 {
		return false, err
	}
	var paths, hosts []string
	var done []pinset.Op
	for _, r := range open[:min(len(open), batch)] {
		paths, hosts = append(paths, r.Value.Paths...), append(hosts, r.Value.Hosts...)
		done = append(done, s.purges.Delete(r))
	}
	if err := s.o.Purge(ctx, unique(paths), unique(hosts)); err != nil {
		return true, fmt.Errorf("the CDN may still serve earlier versions: %w", err)
	}
	_, err = s.o.State.Commit(ctx, done...)
	return len(open) > batch, err
}

func unique(texts []string) []string { return slices.Compact(slices.Sorted(slices.Values(texts))) }
