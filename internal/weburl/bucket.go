package weburl

import (
	"errors"
	"fmt"
	"net/netip"
	"net/url"
	"regexp"
)

var bucketLabel = regexp.MustCompile(`^[a-z0-9][a-z0-9-]{1,61}[a-z0-9]$`)

// CheckBucketInHost fails if a bucket's name cannot be put before the host of an S3 endpoint. AWS's
// client would silently put it into the path.
func (u URL) CheckBucketInHost(bucket string) error {
	endpoint, err := url.Parse(string(u))
	if err != nil || endpoint.Hostname() == "" {
		return errors.New("needs the endpoint of an S3 service; leave it out for AWS")
	}
	if _, err := netip.ParseAddr(endpoint.Hostname()); err == nil {
		return fmt.Errorf("needs an endpoint with a host name, and %s is an address",
			endpoint.Hostname())
	}
	if !bucketLabel.MatchString(bucket) {
		return fmt.Errorf("needs a bucket whose name has 3 to 63 lower-case letters, digits and "+
			"inner hyphens, is %q", bucket)
	}
	return nil
}
