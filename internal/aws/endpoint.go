package aws

import (
	"context"
	"fmt"
	"net/url"
	"os"
	"strings"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/credentials/ec2rolecreds"
	"github.com/aws/aws-sdk-go-v2/service/s3"
)

// serviceIDs maps the services' names in signatures to their identifiers in AWS's settings.
func serviceIDs() map[string]string {
	return map[string]string{"s3": "S3", "ssm": "SSM", "ec2": "EC2",
		"cloudformation": "CloudFormation", "autoscaling": "Auto Scaling"}
}

// customEndpoints returns the configured endpoint of each service that has one.
func customEndpoints(ctx context.Context, conf aws.Config) (map[string]string, error) {
	found := make(map[string]string)
	if ignore, _, err := config.GetIgnoreConfiguredEndpoints(ctx, conf.ConfigSources); ignore ||
		err != nil {
		return found, err
	}
	for service, id := range serviceIDs() {
		at, err := customEndpoint(ctx, conf, id)
		if err != nil {
			return nil, err
		}
		if at == "" {
			continue
		}
		if u, err := url.Parse(at); err != nil || u.Host == "" ||
			u.Scheme != "https" && u.Scheme != "http" {
			return nil, fmt.Errorf("the endpoint of %s must begin with https:// or http://; check "+
				"AWS_ENDPOINT_URL_%s, AWS_ENDPOINT_URL and endpoint_url in the shared config file", id,
				strings.ToUpper(strings.ReplaceAll(id, " ", "_")))
		}
		found[service] = at
	}
	return found, nil
}

// S3EndpointOfEnvironment returns the endpoint that the variables set for S3, or "". It reads no
// shared file.
func S3EndpointOfEnvironment(ctx context.Context) (string, error) {
	env, err := config.NewEnvConfig()
	if err != nil {
		return "", fmt.Errorf("read the AWS settings: %w", err)
	}
	custom, err := customEndpoints(ctx,
		aws.Config{ConfigSources: []any{env}, BaseEndpoint: &env.BaseEndpoint})
	return custom["s3"], err
}

// customEndpoint follows AWS's order: the service's variable, AWS_ENDPOINT_URL, the service's section
// in the shared config file, and the profile's endpoint_url.
func customEndpoint(ctx context.Context, conf aws.Config, id string) (string, error) {
	for _, source := range conf.ConfigSources { // the environment comes before the files
		services, ok := source.(interface {
			GetServiceBaseEndpoint(context.Context, string) (string, bool, error)
		})
		if !ok {
			continue
		}
		if at, found, err := services.GetServiceBaseEndpoint(ctx, id); found || err != nil {
			return at, err
		}
		if _, is := source.(config.EnvConfig); is && os.Getenv("AWS_ENDPOINT_URL") != "" {
			break
		}
	}
	return aws.ToString(conf.BaseEndpoint), nil
}

// endpoint returns the URL of a service in a region.
func (c *Cloud) endpoint(ctx context.Context, service, region string) (string, error) {
	if at := c.endpoints[service]; at != "" {
		return at, nil
	}
	domain, err := c.partitionDomain(ctx, region)
	if err != nil {
		return "", err
	}
	return "https://" + service + "." + region + "." + domain, nil
}

// findRegion returns the configured region, or else that of this machine.
func (c *Cloud) findRegion(ctx context.Context) (string, error) {
	if c.region != "" {
		return c.region, nil
	}
	where, err := c.metadata.GetRegion(ctx, nil)
	if err != nil {
		return "", fmt.Errorf("find the AWS region: set AWS_REGION, or run on EC2: %w", err)
	}
	return where.Region, nil
}

// partitionDomain returns the domain of the region's partition, such as amazonaws.eu. With an
// instance role, the metadata has it even for partitions that are newer than this program.
// Otherwise it comes from the SDK's list of partitions.
func (c *Cloud) partitionDomain(ctx context.Context, region string) (string, error) {
	if domain := c.domain.Load(); domain != nil {
		return *domain, nil
	}
	if keys, err := c.credentials.Retrieve(ctx); err == nil &&
		keys.Source == ec2rolecreds.ProviderName {
		if domain, err := c.Metadata(ctx, "services/domain"); err == nil && domain != "" {
			c.domain.Store(&domain)
			return domain, nil
		}
	}
	return listedDomain(ctx, region)
}

// listedDomain returns the domain of a region by the SDK's list of partitions.
func listedDomain(ctx context.Context, region string) (string, error) {
	at, err := s3.NewDefaultEndpointResolverV2().ResolveEndpoint(ctx,
		s3.EndpointParameters{Region: &region})
	if err != nil {
		return "", fmt.Errorf("find the endpoints of AWS region %q: %w", region, err)
	}
	return strings.TrimPrefix(at.URI.Host, "s3."+region+"."), nil
}
