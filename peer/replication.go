package peer

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/leadertask"
	"github.com/underlay/underlay/internal/httperr"
	"github.com/underlay/underlay/internal/human"
	"github.com/underlay/underlay/peer/pins/replication"
)

// Replication returns the cluster's default number of copies, and the rate limits for transfers of
// pins.
func (p *Peer) Replication(ctx context.Context) (api.Replication, error) {
	rules, err := p.pinset.Policy.Default(ctx)
	if err != nil {
		return api.Replication{}, err
	}
	pace, err := p.pinset.Policy.Pace(ctx)
	if err != nil {
		return api.Replication{}, err
	}
	return api.Replication{Copies: api.CopyRange(rules.Default), Balance: pace.Balance,
		BalanceRate: pace.BalanceRate, DrainRate: pace.DrainRate}, nil
}

// CopyRules returns the default number of copies, and those of resources with their own.
func (p *Peer) CopyRules(ctx context.Context) (replication.Rules, error) {
	return p.pinset.Policy.All(ctx)
}

// ChangeReplication atomically changes the default number of copies and the rate limits for
// transfers of pins.
func (p *Peer) ChangeReplication(ctx context.Context, change api.ReplicationChange) error {
	var copies replication.Copies
	if change.Copies != nil {
		copies = replication.Copies(*change.Copies)
		if err := p.CheckCopies(ctx, copies); err != nil {
			return err
		}
	}
	authz.Describe(ctx, "set %s", describeChange(change))
	return p.pinset.Policy.Change(ctx, copies, func(pace *replication.Pace) {
		setFrom(&pace.Balance, change.Balance)
		setFrom(&pace.BalanceRate, change.BalanceRate)
		setFrom(&pace.DrainRate, change.DrainRate)
	})
}

func setFrom[T any](field, value *T) {
	if value != nil {
		*field = *value
	}
}

func describeChange(c api.ReplicationChange) string {
	var parts []string
	if c.Copies != nil {
		parts = append(parts, "the copies to "+human.Copies(c.Copies.Min, c.Copies.Max))
	}
	if c.Balance != nil {
		parts = append(parts, fmt.Sprint("balancing to ", *c.Balance))
	}
	if c.BalanceRate != nil {
		parts = append(parts, "the rate of balancing to "+human.Rate(*c.BalanceRate))
	}
	if c.DrainRate != nil {
		parts = append(parts, "the rate of drains to "+human.Rate(*c.DrainRate))
	}
	return strings.Join(parts, ", ")
}

// CheckCopies returns an error if c is invalid, or its minimum exceeds the number of storing
// members.
func (p *Peer) CheckCopies(ctx context.Context, c replication.Copies) error {
	if err := c.Check(); err != nil {
		return err
	}
	if err := p.consensus.Barrier(ctx); err != nil { // a drain may just have begun or ended
		return fmt.Errorf("count the peers that store pins: %w", err)
	}
	cluster, err := p.members.Cluster(ctx)
	if err != nil {
		return err
	}
	stores := 0
	for _, m := range cluster.Members {
		if m.Stores() {
			stores++
		}
	}
	if c.Min > stores {
		return httperr.With(http.StatusBadRequest, fmt.Errorf("%d copies need as many peers that "+
			"store pins, and the cluster has %d; add peers first", c.Min, stores))
	}
	return nil
}

// SetDraining starts or cancels a drain, which transfers a member's pins to the other members.
func (p *Peer) SetDraining(ctx context.Context, id peer.ID, draining bool) error {
	return p.members.SetDraining(ctx, id, draining)
}

// DefaultCopies returns the default maximum number of holders of a pin; -1 means every peer.
func (p *Peer) DefaultCopies(ctx context.Context) (int, error) {
	rules, err := p.pinset.Policy.RulesFor(consensus.WithStale(ctx), "")
	return rules.Default.Max, err
}

// adoptCopiesTask returns the leader task that updates the default number of copies from the
// members' settings.
func (p *Peer) adoptCopiesTask() leadertask.Task {
	return leadertask.Task{Name: "adopt the members' number of copies", Every: time.Second,
		Do: func(ctx context.Context) (more bool, err error) { return false, p.adoptCopies(ctx) }}
}

// adoptCopies applies a change of the number of copies in the members' settings to the cluster's
// default. It logs whether the change was adopted or overruled.
func (p *Peer) adoptCopies(ctx context.Context) error {
	outcome, err := p.pinset.Policy.Adopt(authz.AsOperator(ctx), p.members.CommonSetting)
	if err != nil {
		return err
	}
	switch setting := p.opts.copies().String(); outcome {
	case replication.Adopted:
		p.logger.Warn("the members' settings have changed the number of copies, also for existing "+
			"content", "copies", setting)
	case replication.Overruled:
		p.logger.Warn("the members' settings do not change the number of copies; use "+
			`"underlay copies"`, "setting", setting)
	}
	return nil
}
