package gateway

import (
	"errors"
	"fmt"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/underlay/underlay/gateway/limits"
	"github.com/underlay/underlay/gateway/policy"
)

// refusals counts the refusals of the limits by kind.
type refusals map[limits.Kind]prometheus.Counter

// count counts one refusal.
func (r refusals) count(kind limits.Kind) { r[kind].Inc() }

// countRefusals registers the counters of refusals and denials. They survive a change of options.
func countRefusals(to prometheus.Registerer, denied *policy.Policy) (refusals, error) {
	byKind := prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "underlay_gateway_refusals_total",
		Help: "Requests that a limit of the gateway has refused or ended, by limit.",
	}, []string{"kind"})
	byKind, err := register(to, byKind)
	if err != nil {
		return nil, err
	}
	_, err = register(to, prometheus.NewCounterFunc(prometheus.CounterOpts{
		Name: "underlay_gateway_denials_total",
		Help: "Paths, names and blocks that the gateway has not served because a denylist denies them.",
	}, func() float64 { return float64(denied.Refusals()) }))
	if err != nil {
		return nil, err
	}
	_, err = register(to, prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "underlay_gateway_denylist_faults",
		Help: "Lines of denylists that are not in force, and denylists that cannot be read.",
	}, func() float64 { return float64(denied.Faults()) }))
	r := make(refusals)
	for _, kind := range limits.Kinds() {
		r[kind] = byKind.WithLabelValues(string(kind))
	}
	return r, err
}

// register registers c and returns it, or returns the collector that is already registered.
func register[C prometheus.Collector](to prometheus.Registerer, c C) (C, error) {
	err := to.Register(c)
	if of, ok := errors.AsType[prometheus.AlreadyRegisteredError](err); ok {
		if existing, same := of.ExistingCollector.(C); same {
			return existing, nil
		}
	}
	if err != nil {
		return c, fmt.Errorf("register metrics of refusals: %w", err)
	}
	return c, nil
}
