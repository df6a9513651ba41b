package sites

import (
	"context"
	"fmt"
	"math"
	"strings"
	"time"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus/authz"
)

// maxHistory is the length of the history of all names together.
const maxHistory = 10_000

// historyEntry is the stored record of one change. It reads as the sentence "By Did Title".
type historyEntry struct {
	At      time.Time `json:"at"`
	By      string    `json:"by,omitempty"`
	Did     string    `json:"did"`
	Title   string    `json:"title"` // after the change
	IPNS    string    `json:"ipns"`
	Account string    `json:"account,omitempty"` // the owner after the change
	Cid     string    `json:"cid,omitempty"`     // the new version
	Was     string    `json:"was,omitempty"`     // the title before a rename
	Undo    *undo     `json:"undo,omitempty"`    // nil: the change cannot be undone
	// Credential is set for a token with the scope publish:NAME.
	Credential string      `json:"credential,omitempty"`
	Person     string      `json:"person,omitempty"` // the user or token that acted for By
	Editor     string      `json:"editor,omitempty"` // the account that was added or removed
	Files      *fileChange `json:"files,omitempty"`  // the files that a new version changed
}

// undo is the stored form of the request that reverts a change.
type undo struct {
	IfCurrent string    `json:"over,omitempty"`
	Return    string    `json:"return,omitempty"`
	Label     string    `json:"label,omitempty"`
	Title     string    `json:"title,omitempty"`
	Account   string    `json:"account,omitempty"`
	Hosts     *[]string `json:"hosts,omitempty"`
	Gone      *bool     `json:"gone,omitempty"`
	Content   bool      `json:"content,omitempty"`
	Share     string    `json:"share,omitempty"`
	Unshare   string    `json:"unshare,omitempty"`
	SPA       *bool     `json:"spa,omitempty"`
}

// History returns the last changes of the name at an address, latest first. Without an address it
// covers all names that the owner of ctx may see.
func (s *Sites) History(ctx context.Context, address string,
	limit int) ([]api.NameChange, error) {
	if err := authz.CheckOwner(ctx); err != nil {
		return nil, fmt.Errorf("read the history of names: %w", err)
	}
	var only string // an IPNS name
	if address != "" {
		n, err := s.Get(ctx, address)
		if err != nil {
			return nil, err
		}
		only = n.IPNS
	}
	values, err := s.o.State.Values(ctx, s.history.Prefix)
	if err != nil {
		return nil, fmt.Errorf("read the history of names: %w", err)
	}
	who := authz.OwnerOf(ctx)
	changes := []api.NameChange{}
	for _, v := range values {
		if len(changes) >= limit {
			break
		}
		if !strings.HasSuffix(v.Key, only) {
			continue
		}
		e, err := s.history.Codec.Decode(v.Data)
		if err != nil { // an entry of a later release
			continue
		}
		if only != "" || who.May(authz.See, authz.KindKey, e.Account) {
			changes = append(changes, publicChange(e))
		}
	}
	return changes, nil
}

// changeID returns the ID for a change of a name. IDs sort latest first, and end with the name.
func (s *Sites) changeID(name string) string {
	return fmt.Sprintf("%016x-%s", math.MaxInt64-s.o.Now().UnixNano(), name)
}

// logChange stores the history entry and the pending CDN purge.
func (s *Sites) logChange(ctx context.Context, st *attempt) error {
	if st.unchanged() {
		return nil
	}
	id := s.changeID(st.after.IPNS)
	if c := st.describe(); c.Did != "" && !st.NoHistory {
		stamp := s.stamp(ctx)
		c.At, c.By, c.Person = stamp.At, stamp.By, stamp.Person
		if c.Did == api.DidReplace && !st.before.Plain { // a plain name's content may be missing
			c.Files = s.changedFiles(ctx, st.before.Current(), st.after.Current())
		}
		if a := authz.ActionOf(ctx); a != nil && authz.OwnerOf(ctx).Publishes != "" {
			c.Credential = a.Credential
		}
		authz.Describe(ctx, "%s %s", publicChange(c).Action(s.names()), c.Title)
		if st.copiesChanged && c.Did == api.DidSet {
			authz.Describe(ctx, "set the copies of %s to %s", c.Title, st.copies)
		}
		st.add(s.history.Put(id, c))
	}
	if s.o.HasCDN {
		st.add(s.purgeOp(id, st.target.key.Name, st.before.Site, st.after))
	}
	return nil
}
