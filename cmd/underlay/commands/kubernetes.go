package commands

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/cli"
	"github.com/underlay/underlay/client"
	"github.com/underlay/underlay/internal/kubernetes"
	"github.com/underlay/underlay/internal/syncs"
)

const (
	// smallestCluster is the fewest peers that survive a failure. A StatefulSet with fewer pods counts
	// as paused, and its peers stay members.
	smallestCluster = 3
	// podInterval is the pause before a stopping pod polls Kubernetes or its peer again.
	podInterval = 5 * time.Second
	// maxRetries is how often a stopping pod retries a failed request. That outlasts an election.
	maxRetries = 6
	// maxRejections is how often it retries with a rejected token, before it assumes an
	// uninstallation.
	maxRejections = int(2 * time.Minute / podInterval)
	// checkTimeout bounds one check of the peer. It is shorter than the chart's timeout for a probe.
	checkTimeout = 10 * time.Second
)

// errNoMargin reports that the peer works, but that no member may stop now.
var errNoMargin = errors.New("the cluster cannot spare a peer")

// errWantedAgain reports that the StatefulSet has changed, so that the peer must stay a member.
var errWantedAgain = errors.New("the pod is no longer surplus")

// pod is the Kubernetes pod in which the command and its peer run.
type pod struct {
	*cli.Session
	number   int
	revision string
	interval time.Duration // podInterval, except in tests
	readSet  func(context.Context) (kubernetes.StatefulSet, error)
}

func kubernetesCommand(g *cli.Globals) *cobra.Command {
	return cli.CommandGroup(&cobra.Command{
		Use:   "kubernetes",
		Short: "Tools for a peer in a pod",
		Long: "Tools for a peer in a pod of a StatefulSet; the chart in deploy/kubernetes runs them. " +
			"The pod's service account must be allowed to get the StatefulSet.",
	}, g.ReadCommand(&cobra.Command{
		Use:   "started",
		Short: "Fail while Kubernetes must not stop the next pod",
		Long: "The startup probe. It fails until the cluster can spare another peer, which delays a " +
			"rolling update and evictions. It passes if another pod is unready too, so that a damaged " +
			"cluster still serves.",
	}, inPod(pod.checkStarted)), g.WriteCommand(&cobra.Command{
		Use:   "stopping",
		Short: "Wait until this peer may stop",
		Long: "The preStop hook. If the StatefulSet no longer has a place for this pod, it drains and " +
			"removes the peer, like \"underlay peers rm\". It retries until that succeeds or the pod is " +
			"wanted again. During a rolling update, it waits until the cluster can spare a peer. It does " +
			"nothing if fewer than three pods are wanted.",
	}, inPod(pod.prepareStop)))
}

// inPod returns an action that runs with the pod of this process.
func inPod(run func(pod, context.Context) error) cli.Action {
	return func(ctx context.Context, s *cli.Session, _ []string) error {
		account, err := kubernetes.OpenAccount(s.Lookup)
		if err != nil {
			return cli.UsageError{Err: err}
		}
		self, ok := kubernetes.ParsePod(cli.Getenv(s.Lookup, "UNDERLAY_NAME"))
		revision := cli.Getenv(s.Lookup, "POD_REVISION")
		if !ok || revision == "" {
			return cli.Usagef("set UNDERLAY_NAME to the name of this pod, and POD_REVISION to its label " +
				"controller-revision-hash")
		}
		readSet := func(ctx context.Context) (kubernetes.StatefulSet, error) {
			return account.StatefulSet(ctx, self.Set)
		}
		return run(pod{Session: s, number: self.Number, revision: revision, interval: podInterval,
			readSet: readSet}, ctx)
	}
}

// checkStarted returns the reason why the pod must not become ready yet, or nil. An unready pod
// gets no requests, so it waits only if that keeps Kubernetes from stopping another pod.
func (p pod) checkStarted(ctx context.Context) error {
	risk := p.checkMargin(ctx)
	if risk == nil {
		return nil
	}
	set, err := p.readSet(ctx)
	if err != nil {
		return errors.Join(risk, err)
	}
	// Another unready pod already uses up the disruption budget.
	if set.Ready == 0 || set.Ready < set.Wanted-1 {
		return nil
	}
	return risk
}

// checkMargin returns nil if the peer takes part in the cluster, and any one member may stop.
func (p pod) checkMargin(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	if err := p.API.Health(ctx); err != nil {
		return err
	}
	state, err := p.API.Consensus(ctx)
	if err != nil {
		return err
	}
	if state.Caution != "" {
		return fmt.Errorf("%w: %s", errNoMargin, state.Caution)
	}
	o, err := p.API.Overview(ctx)
	switch {
	case err != nil:
		return err
	case o.MayLose == nil:
		return fmt.Errorf("%w: the copies of the pins are not counted yet", errNoMargin)
	case o.MayLose.Voters == 0:
		return fmt.Errorf("%w: it would lose its majority; see \"underlay status\"", errNoMargin)
	}
	return nil
}

// prepareStop returns when the peer may stop.
func (p pod) prepareStop(ctx context.Context) error {
	set, err := p.awaitSet(ctx)
	if err != nil {
		return fmt.Errorf("%w; the peer stays a member", err)
	}
	// Kubernetes begins an update even if a pod with a lower number is down.
	for failures := 0; p.isOutdated(set); set = p.refreshSet(ctx, set) {
		switch err := p.checkMargin(ctx); {
		case err == nil, p.isSick(ctx):
			return nil
		case errors.Is(err, errNoMargin):
			failures = 0
		case failures == maxRetries:
			// A broken peer must not delay the update that may repair it.
			return nil
		default:
			failures++
		}
		if !syncs.Sleep(ctx, p.interval) {
			return ctx.Err()
		}
	}
	if p.isSurplus(set) {
		return p.leaveWhileSurplus(ctx, set)
	}
	return nil
}

// isSick reports whether the pod's peer has a sick volume. The margin then counts it as down
// already.
func (p pod) isSick(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	o, _ := p.API.Overview(ctx) // empty after a failure
	self, _ := o.Peer(o.Asked)
	return len(self.Sick) > 0
}

// awaitSet reads the StatefulSet, with retries. One that is gone wants no pods.
func (p pod) awaitSet(ctx context.Context) (kubernetes.StatefulSet, error) {
	for failures, rejections := 0, 0; ; {
		set, err := p.readSet(ctx)
		if errors.Is(err, kubernetes.ErrUnauthorized) {
			rejections++
		} else {
			failures++
		}
		if errors.Is(err, kubernetes.ErrGone) || rejections > maxRejections {
			return kubernetes.StatefulSet{}, nil
		}
		if err == nil || failures > maxRetries || !syncs.Sleep(ctx, p.interval) {
			return set, err
		}
	}
}

// refreshSet reads the StatefulSet again. While the Kubernetes API fails, it returns last.
func (p pod) refreshSet(ctx context.Context, last kubernetes.StatefulSet) kubernetes.StatefulSet {
	set, err := p.awaitSet(ctx)
	if err != nil {
		return last
	}
	return set
}

// isOutdated reports whether a rolling update is to replace this pod.
func (p pod) isOutdated(set kubernetes.StatefulSet) bool {
	return set.Wanted >= smallestCluster && p.number < set.Wanted && p.revision != set.Revision
}

// isSurplus reports whether the cluster is to go on without this pod.
func (p pod) isSurplus(set kubernetes.StatefulSet) bool {
	return set.Wanted >= smallestCluster && p.number >= set.Wanted
}

// leaveWhileSurplus drains and removes the peer. It cancels the drain if the pod is wanted again.
func (p pod) leaveWhileSurplus(ctx context.Context, set kubernetes.StatefulSet) error {
	leaving, stop := context.WithCancelCause(ctx)
	var watching sync.WaitGroup
	defer watching.Wait()
	defer stop(nil)
	watching.Go(func() {
		for p.isSurplus(set) && syncs.Sleep(leaving, p.interval) {
			set = p.refreshSet(leaving, set)
		}
		stop(errWantedAgain)
	})
	if err := p.leave(leaving); !errors.Is(err, errWantedAgain) {
		return err
	}
	self, err := p.API.ID(ctx)
	if err != nil {
		return err
	}
	return p.API.CancelDrain(ctx, self.ID.String())
}

// leave returns nil when the peer is no longer a member, or else the cause that has ended ctx.
func (p pod) leave(ctx context.Context) error {
	for client.CodeOf(p.API.Health(ctx)) != api.CodeNotMember {
		self, err := p.API.ID(ctx)
		if err == nil {
			err = removeDrained(ctx, p.Session, self.ID.String())
		}
		if err == nil {
			return nil
		}
		p.Note("cannot leave the cluster yet: %v", err)
		if !syncs.Sleep(ctx, p.interval) {
			return context.Cause(ctx)
		}
	}
	return nil
}
