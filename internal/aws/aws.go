// Package aws uses Amazon Web Services for a cluster on EC2. It finds the cluster's machines, and
// reads and writes parameters of Systems Manager. When a machine boots, it attaches its volume and
// signals its stack. It also watches for EC2 termination notices, and finds the settings for S3.
//
// Credentials and region come from the environment, the shared AWS files or the instance, as with
// every AWS tool. So do custom endpoints: AWS_ENDPOINT_URL_S3 and its siblings set one for a
// service, and AWS_ENDPOINT_URL for all others.
//
// Start reading at [Open].
package aws

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"sync/atomic"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/credentials/ec2rolecreds"
	"github.com/aws/aws-sdk-go-v2/feature/ec2/imds"
	"github.com/aws/aws-sdk-go-v2/service/s3"
)

// timeout bounds one call, retries included.
const timeout = 15 * time.Second

// ec2Version is the version of EC2's API.
const ec2Version = "2016-11-15"

// Cloud is an AWS account in a region. Any goroutine may call its methods.
type Cloud struct {
	metadata    *imds.Client
	credentials aws.CredentialsProvider
	region      string            // may be empty if S3 has a custom endpoint
	endpoints   map[string]string // the configured endpoints, by service
	interval    time.Duration     // pause between two checks while waiting

	domain atomic.Pointer[string] // the partition's domain, cached from the metadata
}

// Open determines the credentials and the region like the AWS command line: from the environment,
// the shared AWS files, or the instance.
func Open(ctx context.Context) (*Cloud, error) { return OpenIn(ctx, "") }

// OpenIn is [Open] with a region, unless that is empty.
func OpenIn(ctx context.Context, region string) (*Cloud, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	self := imds.New(imds.Options{Endpoint: os.Getenv("AWS_EC2_METADATA_SERVICE_ENDPOINT")})
	conf, err := config.LoadDefaultConfig(ctx, config.WithRegion(region),
		config.WithEC2RoleCredentialOptions(func(o *ec2rolecreds.Options) { o.Client = self }))
	if err != nil {
		return nil, fmt.Errorf("read the AWS settings: %w", err)
	}
	c := &Cloud{metadata: self, credentials: conf.Credentials, region: conf.Region,
		interval: 2 * time.Second}
	if c.endpoints, err = customEndpoints(ctx, conf); err != nil {
		return nil, fmt.Errorf("read the AWS settings: %w", err)
	}
	if c.endpoints["s3"] != "" && c.endpoints["s3"] != c.endpoints["ec2"] {
		return c, nil // another server of S3 needs no region, and this machine may not be on EC2
	}
	if c.region, err = c.findRegion(ctx); err != nil {
		return nil, err
	}
	return c, nil
}

// S3 returns the options of an S3 client. With a custom endpoint the bucket is part of the path.
func (c *Cloud) S3(ctx context.Context) (s3.Options, error) {
	// Other servers of S3 expect us-east-1.
	o := s3.Options{Region: cmp.Or(c.region, "us-east-1"), Credentials: c.credentials}
	if at := c.endpoints["s3"]; at != "" {
		o.BaseEndpoint, o.UsePathStyle = &at, true
		return o, nil
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	domain, err := c.partitionDomain(ctx, o.Region)
	if err != nil {
		return o, err
	}
	// Without an endpoint, a client can follow a bucket to another region.
	if listed, _ := listedDomain(ctx, o.Region); domain != listed { // an error leaves it empty
		o.BaseEndpoint = new("https://s3." + o.Region + "." + domain)
	}
	return o, nil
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
	value, err := p.cloud.readParameter(ctx, p.name, false)
	if isFault(err, "ParameterNotFound") {
		return "", nil
	}
	return value, err
}

// Create sets the parameter's value. If it already has one, Create does nothing.
func (p *Parameter) Create(ctx context.Context, value string) error {
	err := p.cloud.callSSM(ctx, "PutParameter", map[string]any{
		"Name": p.name, "Value": value, "Type": "String", "Overwrite": false,
		"Description": "Written once by an underlay cluster. Do not change.",
	}, &struct{}{})
	if err != nil && !isFault(err, "ParameterAlreadyExists") {
		return fmt.Errorf("write parameter %s: %w", p.name, err)
	}
	return nil
}

// readParameter reads a parameter.
func (c *Cloud) readParameter(ctx context.Context, name string, decrypt bool) (string, error) {
	var got struct {
		Parameter struct {
			Value string `json:"Value"`
		} `json:"Parameter"`
	}
	if err := c.callSSM(ctx, "GetParameter", map[string]any{"Name": name, "WithDecryption": decrypt},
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

// Secret returns the value of a parameter, decrypted if it is a SecureString. NAME:VERSION selects
// an earlier value. It needs ssm:GetParameter.
func (c *Cloud) Secret(ctx context.Context, name string) (string, error) {
	return c.readParameter(ctx, name, true)
}

// IsMissing reports whether a parameter or its version does not exist.
func IsMissing(err error) bool {
	return isFault(err, "ParameterNotFound", "ParameterVersionNotFound")
}

// MaxSecret is the size of the largest parameter. Above half of it, AWS charges for the parameter.
const MaxSecret = 8 << 10

// SaveSecret stores a new version of a SecureString, and returns its number. key is a KMS key, or
// empty for that of AWS. It needs ssm:PutParameter.
func (c *Cloud) SaveSecret(ctx context.Context, name, value, key string) (version int, err error) {
	in := map[string]any{"Name": name, "Value": value, "Type": "SecureString", "Overwrite": true,
		"Tier": "Intelligent-Tiering"}
	if key != "" {
		in["KeyId"] = key
	}
	var got struct {
		Version int `json:"Version"`
	}
	if err := c.callSSM(ctx, "PutParameter", in, &got); err != nil {
		return 0, fmt.Errorf("write parameter %s: %w", name, err)
	}
	return got.Version, nil
}
