package aws

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/netip"
	"net/url"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/feature/ec2/imds"
)

// ErrNoMetadata reports a key that a machine's metadata does not have.
var ErrNoMetadata = errors.New("EC2 has no such metadata")

// Metadata returns one key of EC2's metadata for this machine, such as instance-id or
// tags/instance/NAME. A missing key is ErrNoMetadata.
func (c *Cloud) Metadata(ctx context.Context, name string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	got, err := c.metadata.GetMetadata(ctx, &imds.GetMetadataInput{Path: name})
	if response, ok := errors.AsType[interface {
		error
		HTTPStatusCode() int
	}](err); ok && response.HTTPStatusCode() == http.StatusNotFound {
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

// PublicAddress returns the IPv4 address that EC2 translates to this machine's own. It is the zero
// value if the machine has none.
func (c *Cloud) PublicAddress(ctx context.Context) (netip.Addr, error) {
	text, err := c.Metadata(ctx, "public-ipv4")
	if errors.Is(err, ErrNoMetadata) || err == nil && text == "" {
		return netip.Addr{}, nil
	}
	if err != nil {
		return netip.Addr{}, err
	}
	addr, err := netip.ParseAddr(text)
	if err != nil {
		return addr, fmt.Errorf("read the public address of this machine: %w", err)
	}
	return addr, nil
}

// DrainHook is the lifecycle hook with which an auto scaling group lets a machine drain before it
// terminates the machine.
const DrainHook = "drain"

// NoticeKind is the kind of a notice.
type NoticeKind string

// Kinds of notices.
const (
	// SpotInterruption: EC2 takes the machine back two minutes after the notice.
	SpotInterruption NoticeKind = "spot interruption"
	// Termination: the machine's auto scaling group terminates it as soon as
	// [Cloud.CompleteTermination] is called.
	Termination NoticeKind = "termination by the auto scaling group"
	// Rebalance: EC2 may take the machine back soon.
	Rebalance NoticeKind = "rebalance recommendation"
)

// Notice is EC2's announcement that a machine will or may be terminated.
type Notice struct {
	Kind NoticeKind
	At   time.Time // time of the interruption or recommendation; zero: unknown
}

// Notices returns EC2's current notices for this machine, the most urgent first. There may be none.
// With an error it may still return some.
func (c *Cloud) Notices(ctx context.Context) (notices []Notice, err error) {
	for _, source := range []struct {
		kind NoticeKind
		key  string
	}{
		{SpotInterruption, "spot/instance-action"}, // covers terminate, hibernate and stop
		{Termination, "autoscaling/target-lifecycle-state"},
		{Rebalance, "events/recommendations/rebalance"},
	} {
		switch text, failure := c.Metadata(ctx, source.key); {
		case errors.Is(failure, ErrNoMetadata):
		case failure != nil:
			err = errors.Join(err, failure)
		case source.kind != Termination: // the notice counts even if it cannot be parsed
			var times struct {
				Time       time.Time `json:"Time"`
				NoticeTime time.Time `json:"NoticeTime"`
			}
			if failure := json.Unmarshal([]byte(text), &times); failure != nil {
				err = errors.Join(err, fmt.Errorf("read %s of this machine: %w", source.key, failure))
			}
			notices = append(notices, Notice{source.kind, cmp.Or(times.Time, times.NoticeTime)})
		case text == "Terminated":
			notices = append(notices, Notice{Kind: Termination})
		}
	}
	return notices, err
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
	err = c.query(ctx, "autoscaling", "2011-01-01", "CompleteLifecycleAction", url.Values{
		"AutoScalingGroupName": {group}, "InstanceId": {me}, "LifecycleHookName": {DrainHook},
		"LifecycleActionResult": {"CONTINUE"},
	}, nil)
	if err != nil {
		return fmt.Errorf("tell auto scaling group %s that %s has drained: %w", group, me, err)
	}
	return nil
}
