package aws

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"strings"

	"github.com/aws/aws-sdk-go-v2/aws/retry"

	"github.com/underlay/underlay/internal/syncs"
)

// stackVersion is the version of CloudFormation's API.
const stackVersion = "2010-05-15"

// ErrNotAwaited reports a stack that is not waiting for a resource, or has none of that name.
var ErrNotAwaited = errors.New("the stack does not wait for it")

// Signal reports success to a CloudFormation stack that waits for this machine in one of its
// resources. AWS does not promise to keep an early signal. Signal therefore waits until the stack
// has reached the resource, and repeats a refused signal while the stack stays there. It returns
// ErrNotAwaited if the stack does not wait, and gives up when ctx ends.
//
// It needs cloudformation:SignalResource. Without cloudformation:DescribeStackResources and
// cloudformation:DescribeStacks, which earlier stacks do not grant, it signals once and at once.
func (c *Cloud) Signal(ctx context.Context, stack, resource string) error {
	return c.signal(ctx, stack, resource, "SUCCESS")
}

// SignalFailure is [Cloud.Signal] for a machine that cannot start. The stack stops waiting, and
// rolls back.
func (c *Cloud) SignalFailure(ctx context.Context, stack, resource string) error {
	return c.signal(ctx, stack, resource, "FAILURE")
}

func (c *Cloud) signal(ctx context.Context, stack, resource, status string) error {
	me, err := c.Metadata(ctx, "instance-id")
	if err != nil {
		return err
	}
	for {
		done, err := c.trySignal(ctx, stack, resource, me, status)
		if err == nil && !done && !syncs.Sleep(ctx, c.interval) {
			err = ctx.Err()
		}
		if err != nil {
			return fmt.Errorf("signal %s of stack %s: %w", resource, stack, err)
		}
		if done {
			return nil
		}
	}
}

// trySignal reports whether the stack has accepted the signal. If not, it may do so later.
func (c *Cloud) trySignal(ctx context.Context, stack, resource, me, status string) (bool, error) {
	at, err := c.stageOf(ctx, stack, resource)
	_, refused := errors.AsType[*Fault](err)
	if refused && !retry.NewStandard().IsErrorRetryable(err) {
		at, err = finished, nil // an earlier stack, or none
	}
	if err != nil || at == notBegun {
		return false, err
	}
	err = c.query(ctx, "cloudformation", stackVersion, "SignalResource", url.Values{
		"StackName": {stack}, "LogicalResourceId": {resource}, "UniqueId": {me}, "Status": {status},
	}, nil)
	switch {
	case !isFault(err, "ValidationError"):
		return err == nil, err
	case at == inProgress:
		return false, nil
	}
	return false, fmt.Errorf("%w: %w", ErrNotAwaited, err)
}

// stage is the progress of a stack with one of its resources.
type stage int

const (
	notBegun   stage = iota // the stack is being created, and may still reach the resource
	inProgress              // the stack creates or updates the resource
	finished                // the stack expects nothing of the resource
)

func (c *Cloud) stageOf(ctx context.Context, stack, resource string) (stage, error) {
	var got struct {
		Resources []struct {
			LogicalResourceID string `xml:"LogicalResourceId"`
			ResourceStatus    string `xml:"ResourceStatus"`
		} `xml:"DescribeStackResourcesResult>StackResources>member"`
	}
	if err := c.query(ctx, "cloudformation", stackVersion, "DescribeStackResources",
		url.Values{"StackName": {stack}}, &got); err != nil {
		return 0, err
	}
	for _, r := range got.Resources {
		if r.LogicalResourceID != resource {
			continue
		}
		if r.ResourceStatus == "CREATE_IN_PROGRESS" || r.ResourceStatus == "UPDATE_IN_PROGRESS" {
			return inProgress, nil
		}
		return finished, nil
	}
	described, err := c.describeStack(ctx, stack)
	if described.Status == "CREATE_IN_PROGRESS" {
		return notBegun, err
	}
	return finished, err
}

// describedStack is CloudFormation's description of a stack.
type describedStack struct {
	Status     string `xml:"DescribeStacksResult>Stacks>member>StackStatus"`
	Parameters []struct {
		ParameterKey   string `xml:"ParameterKey"`
		ParameterValue string `xml:"ParameterValue"`
	} `xml:"DescribeStacksResult>Stacks>member>Parameters>member"`
}

func (c *Cloud) describeStack(ctx context.Context, stack string) (got describedStack, err error) {
	err = c.query(ctx, "cloudformation", stackVersion, "DescribeStacks",
		url.Values{"StackName": {stack}}, &got)
	return got, err
}

// SaveBootFailure stores why this machine does not come up, as a new version of the parameter
// /underlay/STACK/boot-failure. A signal has no field for a reason, and the parameter outlives a
// rollback. It needs ssm:PutParameter.
func (c *Cloud) SaveBootFailure(ctx context.Context, stack, reason string) error {
	me, err := c.Metadata(ctx, "instance-id")
	if err != nil {
		return err
	}
	// A value has at most 4 KB, and double braces would be a reference.
	text := strings.ReplaceAll(me+": "+strings.Join(strings.Fields(reason), " "), "{", "(")
	text = strings.ToValidUTF8(text[:min(len(text), 2000)], "")
	name := "/underlay/" + stack + "/boot-failure"
	if err := c.callSSM(ctx, "PutParameter", map[string]any{"Name": name, "Value": text,
		"Type": "String", "Overwrite": true}, &struct{}{}); err != nil {
		return fmt.Errorf("write parameter %s: %w", name, err)
	}
	return nil
}

// StackParameters returns the parameters of a stack, or nil if the stack does not exist. It needs
// cloudformation:DescribeStacks.
func (c *Cloud) StackParameters(ctx context.Context, stack string) (map[string]string, error) {
	got, err := c.describeStack(ctx, stack)
	// Foreign text of CloudFormation: an invalid name has the same code.
	if isFault(err, "ValidationError") && strings.Contains(err.Error(), "does not exist") {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("read the parameters of stack %s: %w", stack, err)
	}
	found := make(map[string]string)
	for _, p := range got.Parameters {
		found[p.ParameterKey] = p.ParameterValue
	}
	return found, nil
}
