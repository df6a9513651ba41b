package aws

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"

	"github.com/aws/aws-sdk-go-v2/feature/ec2/imds"
)

// ErrNoMetadata reports a key that a machine's metadata does not have.
var ErrNoMetadata = errors.New("EC2 has no such metadata")

// Metadata returns one key of EC2's metadata for this machine, such as instance-id or
// tags/instance/NAME. A missing key is ErrNoMetadata.
func (c *Cloud) Metadata(ctx context.Context, name string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	got, err := c.self.GetMetadata(ctx, &imds.GetMetadataInput{Path: name})
	if answer, ok := errors.AsType[interface {
		error
		HTTPStatusCode() int
	}](err); ok && answer.HTTPStatusCode() == http.StatusNotFound {
		err = ErrNoMetadata
	}
	if err != nil {
		return "", fmt.Errorf("ask EC2 for %s of this machine: %w", name, err)
	}
	defer got.Content.Close()
	value, err := io.ReadAll(got.Content)
	if err != nil {
		return "", fmt.Errorf("read %s of this machine: %w", name, err)
	}
	return strings.TrimSpace(string(value)), nil
}

// ErrNotAwaited reports a stack that does not wait for a resource, or has none of that name.
var ErrNotAwaited = errors.New("the stack does not wait for it")

// Signal reports success to a CloudFormation stack that waits for this machine in one of its
// resources. It returns ErrNotAwaited if the stack does not wait. It needs
// cloudformation:SignalResource.
func (c *Cloud) Signal(ctx context.Context, stack, resource string) error {
	me, err := c.Metadata(ctx, "instance-id")
	if err != nil {
		return err
	}
	err = c.query(ctx, "cloudformation", "2010-05-15", "SignalResource", url.Values{
		"StackName": {stack}, "LogicalResourceId": {resource}, "UniqueId": {me}, "Status": {"SUCCESS"},
	}, nil)
	if isFault(err, "ValidationError") {
		err = fmt.Errorf("%w: %w", ErrNotAwaited, err)
	}
	if err != nil {
		return fmt.Errorf("signal %s of stack %s: %w", resource, stack, err)
	}
	return nil
}
