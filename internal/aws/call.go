package aws

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"encoding/xml"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws/retry"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"

	"github.com/underlay/underlay/internal/syncs"
)

// This package builds its few requests itself, except for S3, and the SDK signs them. The SDK's EC2
// and CloudFormation clients would double the size of the program.

const maxResponseBytes = 16 << 20

// Fault is an AWS error response.
type Fault struct {
	Status  int    `xml:"Status"`
	Code    string `xml:"Code"`
	Message string `xml:"Message"`
}

// Error returns the fault as one line.
func (f *Fault) Error() string { return fmt.Sprintf("%s (%d): %s", f.Code, f.Status, f.Message) }

// ErrorCode and HTTPStatusCode tell the SDK whether a retry may succeed.
func (f *Fault) ErrorCode() string   { return f.Code }
func (f *Fault) HTTPStatusCode() int { return f.Status }

// query sends a request to a service's Query API and decodes the response into a struct, unless
// that is nil.
func (c *Cloud) query(ctx context.Context, service, version, action string, parameters url.Values,
	into any) error {
	form := url.Values{"Action": {action}, "Version": {version}}
	maps.Copy(form, parameters)
	header := http.Header{"Content-Type": {"application/x-www-form-urlencoded; charset=utf-8"}}
	response, err := c.call(ctx, service, header, []byte(form.Encode()))
	if err != nil || into == nil {
		return err
	}
	return xml.Unmarshal(response, into)
}

// callSSM sends a request to the Systems Manager API.
func (c *Cloud) callSSM(ctx context.Context, action string, in, into any) error {
	body, err := json.Marshal(in)
	if err != nil {
		return err
	}
	header := http.Header{"Content-Type": {"application/x-amz-json-1.1"},
		"X-Amz-Target": {"AmazonSSM." + action}}
	response, err := c.call(ctx, "ssm", header, body)
	if err != nil {
		return err
	}
	return json.Unmarshal(response, into)
}

// call sends a request with the SDK's retries and backoff, and returns the response body.
func (c *Cloud) call(ctx context.Context, service string, header http.Header,
	body []byte) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	plan := retry.NewStandard()
	for attempt := 1; ; attempt++ {
		response, err := c.send(ctx, service, header, body)
		if err == nil || attempt == plan.MaxAttempts() || !plan.IsErrorRetryable(err) {
			return response, err
		}
		if wait, planned := plan.RetryDelay(attempt, err); planned != nil || !syncs.Sleep(ctx, wait) {
			return nil, err
		}
	}
}

func (c *Cloud) send(ctx context.Context, service string, header http.Header,
	body []byte) ([]byte, error) {
	region, err := c.findRegion(ctx)
	if err != nil {
		return nil, err
	}
	endpoint, err := c.endpoint(ctx, service, region)
	if err != nil {
		return nil, err
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, endpoint, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	req.Header = header.Clone()
	credentials, err := c.credentials.Retrieve(ctx)
	if err != nil {
		return nil, fmt.Errorf("find credentials for AWS: %w", err)
	}
	sum := sha256.Sum256(body)
	if err := v4.NewSigner().SignHTTP(ctx, credentials, req, hex.EncodeToString(sum[:]), service,
		region, time.Now()); err != nil {
		return nil, fmt.Errorf("sign the request: %w", err)
	}
	res, err := http.DefaultClient.Do(req)
	if err != nil {
		return nil, err
	}
	defer res.Body.Close()
	response, err := io.ReadAll(io.LimitReader(res.Body, maxResponseBytes))
	if err == nil && res.StatusCode != http.StatusOK {
		return nil, faultOf(res.StatusCode, response)
	}
	return response, err
}

// faultOf reads an error response: Systems Manager's JSON, or one of two XML formats.
func faultOf(status int, response []byte) *Fault {
	var refusal struct {
		Type    string  `json:"__type" xml:"-"`
		Message string  `json:"message" xml:"-"`
		EC2     []Fault `json:"-" xml:"Errors>Error"`
		Others  []Fault `json:"-" xml:"Error"`
	}
	f := &Fault{Status: status, Code: "Unknown", Message: string(response[:min(len(response), 1<<10)])}
	if json.Unmarshal(response, &refusal) == nil && refusal.Type != "" {
		f.Code = refusal.Type[strings.LastIndexByte(refusal.Type, '#')+1:]
		f.Message = refusal.Message
	} else if xml.Unmarshal(response, &refusal) == nil {
		for _, one := range append(refusal.EC2, refusal.Others...) {
			f.Code = cmp.Or(one.Code, f.Code)
			f.Message = one.Message
		}
	}
	return f
}
