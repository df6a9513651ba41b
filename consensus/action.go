package consensus

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/space"
)

// Action describes a request for the audit log. Pin events record its Source. If it has a What or a
// description, its first commit also stores an audit entry, in the same call.
type Action struct {
	Source
	What string // the command or route

	detail atomic.Pointer[string]
	stored atomic.Bool
}

// Source is the origin of a request.
type Source struct {
	Credential string  // the request's own
	From       string  // address of the client
	Via        peer.ID // the peer that received the request
}

// Encode serializes the source for log entries and for calls between members.
func (s Source) Encode() string { return s.Credential + "\x00" + s.From + "\x00" + string(s.Via) }

// DecodeSource is the inverse of Encode. Missing parts are empty.
func DecodeSource(text string) Source {
	credential, rest, _ := strings.Cut(text, "\x00")
	from, via, _ := strings.Cut(rest, "\x00")
	return Source{credential, from, peer.ID(via)}
}

// AuditPrefix is the key prefix of audit log entries. The entry's time follows it.
const AuditPrefix = space.Audit + "/"

// auditEntry is the stored form of an action; see api.AuditEntry.
type auditEntry struct {
	Version    int       `json:"version"`
	At         time.Time `json:"at"`
	Account    string    `json:"account,omitempty"`
	Credential string    `json:"credential,omitempty"`
	From       string    `json:"from,omitempty"`
	Via        peer.ID   `json:"via"`
	What       string    `json:"what"`
	Detail     string    `json:"detail,omitempty"`
}

type actionKey struct{}

// WithAction returns a context that carries a request's action for the audit log.
func WithAction(ctx context.Context, a *Action) context.Context {
	return context.WithValue(ctx, actionKey{}, a)
}

// ActionOf returns the action set by WithAction, or nil.
func ActionOf(ctx context.Context) *Action {
	a, _ := ctx.Value(actionKey{}).(*Action)
	return a
}

// NoOp returns an operation with no effect. Committing it logs the context's action.
func NoOp() pinset.Op { return pinset.SetValueOp(pinset.ByKey, nil) }

// attribution returns the operations that name the author of a call's pin changes, if there are
// any.
func attribution(ctx context.Context, ops []pinset.Op) []pinset.Op {
	by := func(text string) pinset.Op { return pinset.SetValueOp(pinset.ByKey, []byte(text)) }
	switch account, a := OwnerOf(ctx).Name, ActionOf(ctx); {
	case !slices.ContainsFunc(ops, pinset.Op.ChangesPin):
	case ctx.Value(maintenanceKey{}) != nil:
		return []pinset.Op{by(ByCluster)}
	case a != nil:
		return []pinset.Op{by(account), by(a.Encode())}
	case account != "":
		return []pinset.Op{by(account)}
	}
	return nil
}

// Describe adds the details of a change to the request's audit entry. Never include secrets.
func Describe(ctx context.Context, format string, args ...any) {
	if a := ActionOf(ctx); a != nil {
		text := fmt.Sprintf(format, args...)
		a.detail.Store(&text)
	}
}

// auditKey returns a unique key that sorts by time.
func auditKey(at time.Time) string {
	return fmt.Sprintf("%s%016x-%s", AuditPrefix, at.UnixMicro(), rand.Text()[:6])
}

// audit returns the operation that stores the action of ctx. ok is false if there is none, or if an
// earlier commit has stored it.
func (c *Consensus) audit(ctx context.Context) (op pinset.Op, a *Action, ok bool) {
	a = ActionOf(ctx)
	if a == nil || a.stored.Load() || a.What == "" && a.detail.Load() == nil {
		return op, nil, false
	}
	now := time.Now().UTC()
	entry := auditEntry{Version: 1, At: now.Truncate(time.Millisecond), Account: OwnerOf(ctx).Name,
		Credential: a.Credential, From: a.From, Via: cmp.Or(a.Via, c.id), What: a.What}
	if detail := a.detail.Load(); detail != nil {
		entry.Detail = *detail
	}
	data, err := json.Marshal(entry)
	return pinset.SetValueOp(auditKey(now), data), a, err == nil
}
