package sites

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/boxo/ipns"
	"github.com/ipfs/boxo/path"

	wire "github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/internal/httperr"
	"github.com/underlay/underlay/internal/parse"
	"github.com/underlay/underlay/peer/shared/keys"
)

// Change makes all changes of a request in one step, and returns the name afterwards. If it adds
// content, it returns when enough peers hold that content.
func (s *Sites) Change(ctx context.Context, address string,
	b wire.NameRequest) (wire.Name, error) {
	r, err := parseRequest(b)
	if err != nil {
		return wire.Name{}, err
	}
	c, err := s.begin(ctx, address, r.Cid != "")
	if err != nil {
		return wire.Name{}, err
	}
	if err := s.admit(ctx, c.of, r); err != nil {
		return wire.Name{}, err
	}
	v, err := r.version(c.of.Site) // refuses before content is fetched
	if err != nil {
		return wire.Name{}, err
	}
	if content, err := api.DecodeCid(r.Cid); err == nil {
		c.gained = []api.Cid{content}
	}
	c.request = r.NameRequest
	var warnings []keys.SiteWarning
	c.edit = func(ctx context.Context, n *keys.Site) (err error) {
		if n.Plain && (r.Cid != "" || r.configures()) {
			if err := s.adopt(ctx, n, r.Label); err != nil {
				return err
			}
		}
		if v, err = r.version(*n); err != nil {
			return err
		}
		if r.Return != "" && n.Plain {
			if err := s.checkAvailable(ctx, v); err != nil {
				return err
			}
		}
		r.at, r.by = s.now(), consensus.ActorOf(ctx)
		r.apply(n, v)
		if warnings = s.inspect(ctx, v); v.Cid != "" && !v.Preview {
			n.Warnings = warnings
		}
		return nil
	}
	after, err := s.commit(ctx, c)
	if v.Preview {
		after.Warnings = warnings
	}
	return s.publicName(after), err
}

// Remove deletes a name with its versions and addresses. Its key stays, so that no other account
// can publish behind links that were shared.
func (s *Sites) Remove(ctx context.Context, address string) error {
	c, err := s.begin(ctx, address, false)
	if err != nil {
		return err
	}
	c.edit = func(_ context.Context, n *keys.Site) error {
		n.Versions = nil
		return nil
	}
	_, err = s.commit(ctx, c)
	return err
}

// Follow commits an IPNS record that one of kubo's commands has made, together with the version
// that it adds. ops store the record. The error is consensus.ErrConflict if one is outdated.
func (s *Sites) Follow(ctx context.Context, id ipns.Name, to path.Path,
	ops []pinset.Op) error {
	n, err := s.byID(ctx, id)
	if err != nil {
		return err
	}
	c := change{of: n, record: ops}
	if c.account = n.Account; len(ops) > 1 { // the extra ops make the caller the owner
		c.account = consensus.OwnerOf(ctx).Name
	}
	v := versionAt(to)
	v.At, v.By = s.now(), consensus.ActorOf(ctx)
	c.edit = func(ctx context.Context, n *keys.Site) error {
		if to.String() != target(*n) {
			if addVersion(n, v); !n.Plain {
				n.Warnings = s.inspect(ctx, v)
			}
		}
		return nil
	}
	_, err = s.commit(ctx, c)
	return err
}

// begin finds the name for a change, and checks that the owner of ctx may change it.
func (s *Sites) begin(ctx context.Context, address string, create bool) (c change, err error) {
	if c.of, err = s.find(ctx, address); err != nil {
		return c, err
	}
	n := &c.of
	if create && !n.exists() && n.key.Private == nil {
		if err := checkLabel(address); err != nil {
			return c, err
		}
		if n.key, err = keys.Generate(address); err != nil {
			return c, err
		}
		n.Label, n.Account, c.newKey = address, consensus.OwnerOf(ctx).Name, true
	}
	switch c.account = n.Account; {
	case !create && !(n.exists() && n.may(ctx, consensus.See)):
		return c, notFound(address)
	case !n.may(ctx, consensus.See):
		return c, taken(address)
	case !n.may(ctx, consensus.Change):
		return c, forbidden("%s belongs to %s; choose another name, or ask to have it handed over",
			address, cmp.Or(n.Account, operator))
	}
	return c, nil
}

// admit refuses the parts of a request that need more than the right to change the name.
func (s *Sites) admit(ctx context.Context, n name, r request) error {
	switch who := consensus.OwnerOf(ctx); {
	case who.Publishes != "" && (r.configures() || r.Account != "" || r.Gone != nil):
		return forbidden("this token may only publish versions of %s", who.Publishes)
	case who.Apart && r.Account != "":
		return forbidden("only an administrator can hand a name over to another tenant")
	case r.Hosts == nil:
		return nil
	}
	for _, host := range *r.Hosts {
		if slices.Contains(n.Hosts, host) {
			continue
		}
		err := s.o.Domains.Admit(ctx, host, n.IPNS)
		if httperr.Status(err) != 0 {
			return err
		}
		if err != nil {
			return conflict("%s", err)
		}
	}
	return nil
}

// adopt gives a plain name a readable address, and lets it pin its versions. It forgets earlier
// versions whose content is gone.
func (s *Sites) adopt(ctx context.Context, n *keys.Site, wanted string) error {
	if n.Plain, n.Label = false, cmp.Or(wanted, n.Label); n.Label == n.IPNS {
		n.Label = parse.Label(fmt.Sprintf("%.50s %s", parse.Label(n.Title), n.IPNS[len(n.IPNS)-6:]))
	}
	var kept []keys.SiteVersion
	for _, v := range n.Versions {
		pinned, err := s.pinned(ctx, v)
		if err != nil {
			return fmt.Errorf("look up the pin of version %s: %w", v.Cid, err)
		}
		if pinned || v == n.Current() {
			kept = append(kept, v)
		}
	}
	n.Versions = kept
	return nil
}
