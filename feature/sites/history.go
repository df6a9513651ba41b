package sites

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	wire "github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/peer/shared/keys"
)

// keptChanges is the length of the history of all names together.
const keptChanges = 10_000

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
	Credential string `json:"credential,omitempty"`
}

// undo is the stored form of the request that reverts a change.
type undo struct {
	Over    string    `json:"over,omitempty"`
	Return  string    `json:"return,omitempty"`
	Label   string    `json:"label,omitempty"`
	Title   string    `json:"title,omitempty"`
	Account string    `json:"account,omitempty"`
	Hosts   *[]string `json:"hosts,omitempty"`
	Gone    *bool     `json:"gone,omitempty"`
	Content bool      `json:"content,omitempty"`
}

// History returns the last changes of the name at an address, latest first. Without an address it
// covers all names that the owner of ctx may see.
func (s *Sites) History(ctx context.Context, address string,
	limit int) ([]wire.NameChange, error) {
	var only wire.Name
	var err error
	if address != "" {
		if only, err = s.Get(ctx, address); err != nil {
			return nil, err
		}
	}
	values, err := s.o.State.Values(ctx, s.history.Prefix)
	if err != nil {
		return nil, fmt.Errorf("read the history of names: %w", err)
	}
	who, changes := consensus.OwnerOf(ctx), []wire.NameChange{}
	for _, v := range values {
		if len(changes) >= limit || !strings.HasSuffix(v.Key, only.IPNS) {
			continue
		}
		c, err := s.history.Codec.Decode(v.Data)
		if err == nil && (address != "" || who.May(consensus.See, consensus.AKey, c.Account)) {
			changes = append(changes, publicChange(c))
		}
	}
	return changes, nil
}

// logChange stores the history entry and the pending CDN purge.
func (s *Sites) logChange(ctx context.Context, st *step) error {
	if st.unchanged() {
		return nil
	}
	// IDs sort latest first, and end with the name.
	id := fmt.Sprintf("%016x-%s", math.MaxInt64-s.o.Now().UnixNano(), st.after.IPNS)
	if c := st.describe(); c.Did != "" {
		c.At, c.By = s.now(), consensus.ActorOf(ctx)
		if a := consensus.ActionOf(ctx); a != nil && consensus.OwnerOf(ctx).Publishes != "" {
			c.Credential = a.Credential
		}
		consensus.Describe(ctx, "%s %s", c.Did, c.Title)
		st.add(s.history.Put(id, c))
	}
	if s.o.HasCDN {
		st.add(s.queuePurge(id, st))
	}
	return nil
}

// describe names the main effect of a step. The expiry of old versions does not count.
func (st *step) describe() historyEntry {
	was, is := st.before.Site, st.after
	c := historyEntry{Title: is.Called(), IPNS: is.IPNS, Account: is.Account}
	from, to := was.Current(), is.Current()
	switch {
	case len(is.Versions) == 0:
		c.Did = wire.DidRemove
	case is.Gone != nil && (was.Gone == nil || st.request.Content):
		c.Did, c.Undo = wire.DidTakeDown, &undo{Gone: new(false)}
	case st.request.Preview:
		c.Did, c.Cid = wire.DidPreview, st.request.Cid
	case from.Target() != to.Target() && (from.Target() == "" || was.Gone != nil):
		c.Did, c.Cid, c.Undo = wire.DidPublish, to.Cid, &undo{Gone: new(true), Over: to.Cid}
	case from.Target() != to.Target():
		if c.Did, c.Cid = wire.DidReplace, to.Cid; st.request.Return != "" &&
			!slices.ContainsFunc(was.Versions, func(v keys.SiteVersion) bool {
				return v.Preview && v.Cid == to.Cid
			}) {
			c.Did = wire.DidReturn
		}
		c.Undo = &undo{Return: cmp.Or(from.Path, from.Cid), Over: to.Cid}
	case was.Gone != nil && is.Gone == nil:
		c.Did, c.Undo = wire.DidRestore, &undo{Gone: new(true), Content: from.Denied}
	case was.Account != is.Account:
		c.Did = wire.DidHandOver
		c.Undo = &undo{Account: cmp.Or(was.Account, consensus.ByCluster)}
	case st.request.Label != "" && was.Label != is.Label, was.Title != is.Title:
		c.Did, c.Was, c.Undo = wire.DidRename, was.Called(), &undo{Title: was.Called()}
		if !was.Plain {
			c.Undo.Label = was.Label
		}
	case !slices.Equal(was.Hosts, is.Hosts):
		c.Did, c.Undo = wire.DidSet, &undo{Hosts: new(append([]string{}, was.Hosts...))}
	case was.Keep != is.Keep, was.KeepFor != is.KeepFor:
		c.Did = wire.DidSet // no undo: expired versions cannot be restored
	}
	return c
}
