package aws

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"time"
)

// DrainHook is the lifecycle hook with which an auto scaling group lets a machine drain before it
// terminates the machine.
const DrainHook = "drain"

// Kind is the kind of a notice.
type Kind string

// Kinds of notices.
const (
	// SpotInterruption: EC2 takes the machine back two minutes after the notice.
	SpotInterruption Kind = "spot interruption"
	// Termination: the machine's auto scaling group terminates it as soon as
	// [Cloud.CompleteTermination] is called.
	Termination Kind = "termination by the auto scaling group"
	// Rebalance: EC2 may take the machine back soon.
	Rebalance Kind = "rebalance recommendation"
)

// Notice is EC2's announcement of a machine's end.
type Notice struct {
	Kind Kind
	At   time.Time // time of the end, or of a recommendation; zero: unknown
}

// Notices returns EC2's current notices for this machine, the most urgent first. There may be none.
// With an error it may still return some.
func (c *Cloud) Notices(ctx context.Context) (notices []Notice, err error) {
	for _, ask := range []func(context.Context) (*Notice, error){c.spotInterruption, c.termination,
		c.rebalance} {
		n, failure := ask(ctx)
		if n != nil {
			notices = append(notices, *n)
		}
		err = errors.Join(err, failure)
	}
	return notices, err
}

func (c *Cloud) spotInterruption(ctx context.Context) (*Notice, error) {
	// The action does not matter: the machine ends, hibernates or stops.
	var notice struct{ Time time.Time }
	found, err := c.metadataJSON(ctx, "spot/instance-action", &notice)
	if !found {
		return nil, err
	}
	return &Notice{SpotInterruption, notice.Time}, err
}

func (c *Cloud) rebalance(ctx context.Context) (*Notice, error) {
	var notice struct{ NoticeTime time.Time }
	found, err := c.metadataJSON(ctx, "events/recommendations/rebalance", &notice)
	if !found {
		return nil, err
	}
	return &Notice{Rebalance, notice.NoticeTime}, err
}

func (c *Cloud) termination(ctx context.Context) (*Notice, error) {
	state, err := c.Metadata(ctx, "autoscaling/target-lifecycle-state")
	switch {
	case errors.Is(err, ErrNoMetadata): // the machine is in no group
		return nil, nil
	case err != nil || state != "Terminated":
		return nil, err
	}
	return &Notice{Kind: Termination}, nil
}

// metadataJSON reads a key of the metadata as JSON, and reports whether it exists. A value that
// cannot be parsed exists too.
func (c *Cloud) metadataJSON(ctx context.Context, name string, into any) (found bool, err error) {
	text, err := c.Metadata(ctx, name)
	switch {
	case errors.Is(err, ErrNoMetadata):
		return false, nil
	case err != nil:
		return false, err
	}
	if err := json.Unmarshal([]byte(text), into); err != nil {
		return true, fmt.Errorf("read %s of this machine: %w", name, err)
	}
	return true, nil
}

// CompleteTermination allows the machine's auto scaling group to terminate it now. It needs
// autoscaling:CompleteLifecycleAction, and the machine's tags in its metadata.
func (c *Cloud) CompleteTermination(ctx context.Context) error {
	me, err := c.Metadata(ctx, "instance-id")
	if err != nil {
		return err
	}
	group, err := c.Metadata(ctx, "tags/instance/aws:autoscaling:groupName")
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	err = c.query(ctx, "autoscaling", "2011-01-01", "CompleteLifecycleAction", url.Values{
		"AutoScalingGroupName": {group}, "InstanceId": {me}, "LifecycleHookName": {DrainHook},
		"LifecycleActionResult": {"CONTINUE"},
	}, nil)
	if err != nil {
		return fmt.Errorf("tell auto scaling group %s that %s has drained: %w", group, me, err)
	}
	return nil
}
