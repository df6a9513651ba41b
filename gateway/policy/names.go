package policy

import (
	"context"
	"errors"

	"github.com/ipfs/boxo/namesys"
	"github.com/ipfs/boxo/path"

	"github.com/underlay/underlay/internal/request"
)

// Names returns a name system that resolves neither denied names nor names with a denied target. It
// resolves one name at a time, so that it checks every name on the way. The result has the shortest
// of their TTLs. A TTL of 0 is unknown, and does not count.
func (p *Policy) Names(of namesys.NameSystem) namesys.NameSystem { return allowedNames{of, p} }

type allowedNames struct {
	namesys.NameSystem
	policy *Policy
}

type traceKey struct{}

// WithTrace returns a context in which the Resolve of [Policy.Names] calls a function with each
// path on the way, including a denied one.
func WithTrace(ctx context.Context, passed func(path string)) context.Context {
	return context.WithValue(ctx, traceKey{}, passed)
}

// Resolve implements namesys.Resolver.
func (n allowedNames) Resolve(ctx context.Context, p path.Path,
	options ...namesys.ResolveOption) (namesys.Result, error) {
	o := namesys.ProcessResolveOptions(options)
	step := append(options[:len(options):len(options)], namesys.ResolveWithDepth(1))
	found := namesys.Result{Path: p}
	passed, traced := ctx.Value(traceKey{}).(func(string))
	for depth := 1; ; depth++ {
		if traced {
			passed(found.Path.String())
		}
		if err := n.policy.refuse(found.Path.String(), n.policy.Path(found.Path)); err != nil {
			return namesys.Result{}, err
		}
		if depth > 1 && !found.Path.Mutable() {
			return found, nil
		}
		next, err := n.NameSystem.Resolve(ctx, found.Path, step...)
		further := errors.Is(err, namesys.ErrResolveRecursion)
		if err != nil && !further {
			return namesys.Result{}, err
		}
		if found.TTL > 0 && (next.TTL <= 0 || found.TTL < next.TTL) {
			next.TTL = found.TTL
		}
		found = next
		if further && depth == int(o.Depth) {
			return found, err
		}
	}
}

// ResolveAsync implements namesys.Resolver. There is one result.
func (n allowedNames) ResolveAsync(ctx context.Context, p path.Path,
	options ...namesys.ResolveOption) <-chan namesys.AsyncResult {
	out := make(chan namesys.AsyncResult, 1)
	go func() { // exits when ctx ends, at the latest
		defer close(out)
		var r namesys.Result
		err := request.Run(ctx, func() (err error) {
			r, err = n.Resolve(ctx, p, options...)
			return err
		})
		out <- namesys.AsyncResult{Path: r.Path, TTL: r.TTL, LastMod: r.LastMod, Err: err}
	}()
	return out
}
