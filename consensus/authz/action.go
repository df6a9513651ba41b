package authz

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/internal/callopts"
)

// Action describes a request for the audit log. Pin events record its Source. If What is set or
// Describe was called, the request's first commit also stores an audit entry.
type Action struct {
	Source
	What string // the request's command or HTTP route
	// Frequent marks a high-volume action. Its first commit stores an audit entry only if that commit
	// changes no pin. Frequent entries are kept separately, so that they do not displace other audit
	// entries.
	Frequent bool

	detail atomic.Pointer[string]
	logged atomic.Bool
}

// Source is the origin of a request.
type Source struct {
	Credential string `json:"Credential"` // the credential that the request has presented
	From       string `json:"From"`       // address of the sender; see JoinFrom
	// Via is the peer that received the request; empty: the committing peer.
	Via peer.ID `json:"Via"`
}

// fromSeparator separates a proxy from its client in Source.From.
const fromSeparator = " for "

// JoinFrom returns the Source.From of a request that a trusted proxy has forwarded for a client.
// Both addresses share that field, so that peers of every release pass on and store both.
func JoinFrom(proxy, client string) string { return proxy + fromSeparator + client }

// SplitFrom is the inverse of JoinFrom. client is empty for a single address.
func SplitFrom(from string) (sender, client string) {
	sender, client, _ = strings.Cut(from, fromSeparator)
	return sender, client
}

// Encode serializes the source for log entries and for calls between members.
func (s Source) Encode() string { return s.Credential + "\x00" + s.From + "\x00" + string(s.Via) }

// DecodeSource is the inverse of Encode. Missing parts are empty.
func DecodeSource(text string) Source {
	credential, rest, _ := strings.Cut(text, "\x00")
	from, via, _ := strings.Cut(rest, "\x00")
	return Source{credential, from, peer.ID(via)}
}

// WithAction returns a context that carries a request's action for the audit log.
func WithAction(ctx context.Context, a *Action) context.Context {
	return callopts.With(ctx, func(id *identity) { id.action = a })
}

// ActionOf returns the action set by WithAction, or nil.
func ActionOf(ctx context.Context) *Action { return callopts.Of[identity](ctx).action }

// AsSideEffect returns a context for a step that prepares or accompanies a request's main change.
// The step's commits do not store the request's audit entry. The step gets an entry of its own only
// if it calls Describe.
func AsSideEffect(ctx context.Context) context.Context {
	a := ActionOf(ctx)
	if a == nil {
		return ctx
	}
	return WithAction(ctx, &Action{Source: a.Source})
}

// AsFrequent returns a context for one high-volume change within a request, such as the write of an
// object. The change gets its own copy of the request's Action, with [Action.Frequent] set.
func AsFrequent(ctx context.Context) context.Context {
	a := ActionOf(ctx)
	if a == nil {
		return ctx
	}
	own := &Action{Source: a.Source, What: a.What, Frequent: true}
	own.detail.Store(a.detail.Load())
	return WithAction(ctx, own)
}

// Describe sets the detail text of the request's audit entry. Never include secrets.
func Describe(ctx context.Context, format string, args ...any) {
	if a := ActionOf(ctx); a != nil {
		text := fmt.Sprintf(format, args...)
		a.detail.Store(&text)
	}
}

// Detail returns the text of the latest call of Describe.
func (a *Action) Detail() string {
	if text := a.detail.Load(); text != nil {
		return *text
	}
	return ""
}

// Logged reports whether a commit has stored the action's audit entry.
func (a *Action) Logged() bool { return a.logged.Load() }

// MarkLogged records that a commit has stored the action's audit entry.
func (a *Action) MarkLogged() { a.logged.Store(true) }

// WithActor returns a context whose changes are attributed to an account, even if the work
// continues with the rights or the quota of another account, such as the owner of a bucket.
func WithActor(ctx context.Context, account string) context.Context {
	return callopts.With(ctx, func(id *identity) { id.actor = &account })
}

// ByCluster is the actor of changes that the cluster makes on its own.
const ByCluster = "cluster"

// ActorOf returns the account to which changes made under ctx are attributed: the one set by
// WithActor, or else the context's owner. The operator's account is empty.
func ActorOf(ctx context.Context) string {
	if actor := callopts.Of[identity](ctx).actor; actor != nil {
		return *actor
	}
	return OwnerOf(ctx).Name
}
