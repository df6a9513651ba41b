package consensus

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/space"
)

// This file builds the operations that write actions to the audit log.

const (
	// AuditPrefix is the key prefix of audit log entries. The entry's time follows it.
	AuditPrefix = space.Audit + "/"
	// FrequentSuffix ends the key of each audit entry for a high-volume action, see [authz.Action].
	FrequentSuffix = "-frequent"

	// maxAuditText is the maximum length in bytes of a client-supplied text in an audit entry.
	maxAuditText = 1200
)

// AuditRecord is the stored form of an action. Release 0.3 reads and writes it too.
type AuditRecord struct {
	Version    int       `json:"version"`
	At         time.Time `json:"at"`
	Account    string    `json:"account,omitempty"`
	Credential string    `json:"credential,omitempty"`
	From       string    `json:"from,omitempty"`
	Via        string    `json:"via"`
	What       string    `json:"what"`
	Detail     string    `json:"detail,omitempty"`
}

// NoOp returns an operation with no effect. Committing it logs the context's action.
func NoOp() pinset.Op { return pinset.SetValueOp(pinset.ByKey, nil) }

// AuditOps returns the operation that stores the audit entry of ctx, or none if no entry is due.
// Commit adds that operation automatically. AuditOps is for callers that commit the changes of
// several requests at once.
func (c *Consensus) AuditOps(ctx context.Context) []pinset.Op {
	a := authz.ActionOf(ctx)
	if a == nil || a.Logged() || a.What == "" && a.Detail() == "" {
		return nil
	}
	now := time.Now().UTC()
	source := c.sourceOf(a)
	data, err := json.Marshal(AuditRecord{Version: 1, At: now.Truncate(time.Millisecond),
		Account: authz.ActorOf(ctx), Credential: source.Credential, From: source.From,
		Via: source.Via.String(), What: shorten(a.What), Detail: shorten(a.Detail())})
	if err != nil {
		return []pinset.Op{pinset.FailedOp(fmt.Errorf("encode the audit entry: %w", err))}
	}
	key := fmt.Sprintf("%s%016x-%s", AuditPrefix, now.UnixMicro(), rand.Text()[:6])
	if a.Frequent {
		key += FrequentSuffix
	}
	return []pinset.Op{pinset.SetValueOp(key, data)}
}

func (c *Consensus) sourceOf(a *authz.Action) authz.Source {
	source := a.Source
	source.Via = cmp.Or(source.Via, c.id)
	return source
}

func shorten(text string) string {
	return strings.ToValidUTF8(text[:min(len(text), maxAuditText)], "")
}

// auditTrail holds the audit operations that a commit adds before and after the caller's
// operations.
type auditTrail struct {
	authorOps []pinset.Op   // operations that name the author of the call's pin events
	entryOps  []pinset.Op   // operations that store the audit entry
	action    *authz.Action // the action to mark as logged if the call succeeds; may be nil
}

// trailOf returns the audit operations to add to a call.
func (c *Consensus) trailOf(ctx context.Context, ops []pinset.Op) auditTrail {
	var t auditTrail
	a := authz.ActionOf(ctx)
	if slices.ContainsFunc(ops, pinset.Op.ChangesPin) {
		t.authorOps = c.attribution(ctx)
		if a != nil && a.Frequent {
			t.action = a
			return t
		}
	}
	t.entryOps = c.AuditOps(ctx)
	if len(t.entryOps) > 0 {
		t.action = a
	}
	return t
}

// attribution returns the operations that record who has caused a call's pin events, see
// pinset.ByKey.
func (c *Consensus) attribution(ctx context.Context) []pinset.Op {
	by := func(text string) pinset.Op { return pinset.SetValueOp(pinset.ByKey, []byte(text)) }
	account := authz.ActorOf(ctx)
	a := authz.ActionOf(ctx)
	switch {
	case a == nil && account == "":
		return nil
	case a == nil, account == authz.ByCluster:
		return []pinset.Op{by(account)}
	case a.Frequent && a.Detail() != "":
		return []pinset.Op{by(account), by(c.sourceOf(a).Encode()), by(shorten(a.Detail()))}
	}
	return []pinset.Op{by(account), by(c.sourceOf(a).Encode())}
}

// finish marks the action as logged if the call has succeeded. It returns only the results of the
// caller's operations.
func (t auditTrail) finish(results []error) []error {
	if t.action != nil && results[len(results)-1] == nil {
		t.action.MarkLogged()
	}
	return results[len(t.authorOps) : len(results)-len(t.entryOps)]
}
