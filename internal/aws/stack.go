package aws

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"strings"
)

// stackVersion is the version of CloudFormation's API.
const stackVersion = "2010-05-15"

// ErrNotAwaited reports a stack that is not waiting for a resource, or has none of that name.
var ErrNotAwaited = errors.New("the stack does not wait for it")

// Signal reports success to a CloudFormation stack that waits for this machine in one of its
// resources. It returns ErrNotAwaited if the stack does not wait. It needs
// cloudformation:SignalResource.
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
	err = c.query(ctx, "cloudformation", stackVersion, "SignalResource", url.Values{
		"StackName": {stack}, "LogicalResourceId": {resource}, "UniqueId": {me}, "Status": {status},
	}, nil)
	if isFault(err, "ValidationError") {
		err = fmt.Errorf("%w: %w", ErrNotAwaited, err)
	}
	if err != nil {
		return fmt.Errorf("signal %s of stack %s: %w", resource, stack, err)
	}
	return nil
}

// StackParameters returns the parameters of a stack, or nil if the stack does not exist. It needs
// cloudformation:DescribeStacks.
func (c *Cloud) StackParameters(ctx context.Context, stack string) (map[string]string, error) {
	var got struct {
		Parameters []struct {
			ParameterKey, ParameterValue string
		} `xml:"DescribeStacksResult>Stacks>member>Parameters>member"`
	}
	err := c.query(ctx, "cloudformation", stackVersion, "DescribeStacks",
		url.Values{"StackName": {stack}}, &got)
	// An invalid name has the same code.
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
