package aws

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"os"
	"slices"
	"sync/atomic"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/credentials/ec2rolecreds"
	"github.com/aws/aws-sdk-go-v2/feature/ec2/imds"
)

// timeout bounds one call, retries included.
const timeout = 15 * time.Second

// ec2Version is the version of EC2's API.
const ec2Version = "2016-11-15"

// Cloud is an AWS account in a region. Any goroutine may call its methods.
type Cloud struct {
	self        *imds.Client
	credentials aws.CredentialsProvider
	region      string
	at          string        // one endpoint for all services; empty: each has its own
	interval    time.Duration // pause between two checks while waiting

	domain atomic.Pointer[string] // of the partition, cached from the metadata
}

// Open determines the credentials and the region like the AWS command line: from the environment,
// the shared AWS files, or the instance.
func Open(ctx context.Context) (*Cloud, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	self := imds.New(imds.Options{Endpoint: os.Getenv("AWS_EC2_METADATA_SERVICE_ENDPOINT")})
	conf, err := config.LoadDefaultConfig(ctx,
		config.WithEC2RoleCredentialOptions(func(o *ec2rolecreds.Options) { o.Client = self }))
	if err != nil {
		return nil, fmt.Errorf("read the AWS settings: %w", err)
	}
	c := &Cloud{self: self, credentials: conf.Credentials, region: conf.Region,
		at: aws.ToString(conf.BaseEndpoint), interval: 2 * time.Second}
	if c.region == "" {
		where, err := c.self.GetRegion(ctx, nil)
		if err != nil {
			return nil, fmt.Errorf("find the AWS region: set AWS_REGION, or run on EC2: %w", err)
		}
		c.region = where.Region
	}
	return c, nil
}

// Account returns the credentials and the region, for clients of the SDK.
func (c *Cloud) Account() (aws.CredentialsProvider, string) { return c.credentials, c.region }

// Tagged returns the private addresses of the running machines that have all the tags. It needs
// ec2:DescribeInstances.
func (c *Cloud) Tagged(ctx context.Context, tags map[string]string) ([]string, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	ask := url.Values{"Filter.1.Name": {"instance-state-name"}, "Filter.1.Value.1": {"running"}}
	for key, value := range tags {
		filter := fmt.Sprintf("Filter.%d.", len(ask)/2+1)
		ask.Set(filter+"Name", "tag:"+key)
		ask.Set(filter+"Value.1", value)
	}
	var addrs []string
	for more := true; more; more = ask.Get("NextToken") != "" {
		var page struct {
			Addrs []string `xml:"reservationSet>item>instancesSet>item>privateIpAddress"`
			Next  string   `xml:"nextToken"`
		}
		if err := c.query(ctx, "ec2", ec2Version, "DescribeInstances", ask, &page); err != nil {
			return addrs, fmt.Errorf("list EC2 instances with the tags %v: %w", tags, err)
		}
		addrs = append(addrs, page.Addrs...)
		ask.Set("NextToken", page.Next)
	}
	return addrs, nil
}

// Parameter is a parameter of Systems Manager that is written only once.
type Parameter struct {
	cloud *Cloud
	name  string
}

// Parameter returns the parameter of that name, which need not exist. It needs ssm:GetParameter and
// ssm:PutParameter.
func (c *Cloud) Parameter(name string) *Parameter { return &Parameter{c, name} }

// Read returns the parameter's value, or "" if it does not exist.
func (p *Parameter) Read(ctx context.Context) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	value, err := p.cloud.value(ctx, p.name, false)
	if isFault(err, "ParameterNotFound") {
		return "", nil
	}
	return value, err
}

// Create sets the parameter's value. If it already has one, Create does nothing.
func (p *Parameter) Create(ctx context.Context, value string) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	err := p.cloud.parameter(ctx, "PutParameter", map[string]any{
		"Name": p.name, "Value": value, "Type": "String", "Overwrite": false,
		"Description": "Written once by an underlay cluster. Do not change.",
	}, &struct{}{})
	if err != nil && !isFault(err, "ParameterAlreadyExists") {
		return fmt.Errorf("write parameter %s: %w", p.name, err)
	}
	return nil
}

// value reads a parameter.
func (c *Cloud) value(ctx context.Context, name string, decrypt bool) (string, error) {
	var got struct{ Parameter struct{ Value string } }
	if err := c.parameter(ctx, "GetParameter", map[string]any{"Name": name, "WithDecryption": decrypt},
		&got); err != nil {
		return "", fmt.Errorf("read parameter %s: %w", name, err)
	}
	return got.Parameter.Value, nil
}

// isFault reports whether AWS refused with one of these codes.
func isFault(err error, codes ...string) bool {
	fault, ok := errors.AsType[*Fault](err)
	return ok && slices.Contains(codes, fault.Code)
}
