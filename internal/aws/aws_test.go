package aws

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/s3"

	"github.com/underlay/underlay/test/testkit"
)

// The emulator takes seconds to start, so these tests share one.
func TestEmulated(t *testing.T) {
	setAWS(t, testkit.EmulateAWS(t))
	t.Run("tagged machines", testTaggedMachines)
	t.Run("gone machines", testGoneMachines)
	t.Run("secrets", testSecrets)
	t.Run("a parameter is written once", testParameterIsWrittenOnce)
}

// openEmulated opens an account in the emulator of TestEmulated. The emulator loads a service at
// its first request, which may outlast a call's timeout, so that request is sent here without one.
func openEmulated(t *testing.T, service string) *Cloud {
	t.Helper()
	cloud := open(t)
	header := http.Header{"Content-Type": {"application/x-www-form-urlencoded"}}
	body := "Action=DescribeInstances&Version=" + ec2Version
	if service == "ssm" {
		header = http.Header{"X-Amz-Target": {"AmazonSSM.DescribeParameters"}}
		body = "{}"
	}
	if _, err := cloud.send(t.Context(), service, header, []byte(body)); err != nil {
		t.Fatal(err)
	}
	return cloud
}

func open(t *testing.T) *Cloud {
	t.Helper()
	cloud, err := Open(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return cloud
}

// setAWS makes the emulator at url the only endpoint.
func setAWS(t *testing.T, url string) {
	t.Helper()
	for name, value := range map[string]string{
		"AWS_ENDPOINT_URL": url, "AWS_REGION": "eu-central-1", "AWS_ACCESS_KEY_ID": "test",
		"AWS_SECRET_ACCESS_KEY": "test", "AWS_EC2_METADATA_SERVICE_ENDPOINT": "http://127.0.0.1:1",
		"AWS_CONFIG_FILE": os.DevNull, "AWS_SHARED_CREDENTIALS_FILE": os.DevNull,
	} {
		t.Setenv(name, value)
	}
}

// launch starts machines with tags and returns their private addresses.
func launch(t *testing.T, cloud *Cloud, n int, tags map[string]string) (ids, addrs []string) {
	t.Helper()
	ask := url.Values{
		"ImageId": {"ami-12345678"}, "MinCount": {fmt.Sprint(n)}, "MaxCount": {fmt.Sprint(n)},
		"TagSpecification.1.ResourceType": {"instance"},
	}
	for key, value := range tags {
		tag := fmt.Sprintf("TagSpecification.1.Tag.%d.", (len(ask)-4)/2+1)
		ask.Set(tag+"Key", key)
		ask.Set(tag+"Value", value)
	}
	var got struct {
		IDs   []string `xml:"instancesSet>item>instanceId"`
		Addrs []string `xml:"instancesSet>item>privateIpAddress"`
	}
	if err := cloud.query(t.Context(), "ec2", ec2Version, "RunInstances", ask, &got); err != nil {
		t.Fatal(err)
	}
	return got.IDs, got.Addrs
}

func testTaggedMachines(t *testing.T) {
	cloud := openEmulated(t, "ec2")
	tags := map[string]string{"cluster": "prod", "role": "peer"}
	ids, want := launch(t, cloud, 3, tags)
	launch(t, cloud, 1, map[string]string{"cluster": "prod", "role": "other"})
	launch(t, cloud, 1, map[string]string{"cluster": "test", "role": "peer"})
	got, err := cloud.Tagged(t.Context(), tags)
	slices.Sort(got)
	slices.Sort(want)
	if err != nil || !slices.Equal(got, want) {
		t.Errorf("got %v, %v; want %v", got, err, want)
	}
	if err := cloud.query(t.Context(), "ec2", ec2Version, "TerminateInstances",
		url.Values{"InstanceId.1": ids[:1]}, nil); err != nil {
		t.Fatal(err)
	}
	if got, err := cloud.Tagged(t.Context(), tags); err != nil || len(got) != 2 {
		t.Errorf("after one was terminated: %v, %v", got, err)
	}
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := cloud.Tagged(ended, tags); err == nil {
		t.Error("an ended request has an answer")
	}
}

// Secrets come decrypted.
func testSecrets(t *testing.T) {
	cloud := openEmulated(t, "ssm")
	name := "/underlay/test/secret"
	if err := cloud.callSSM(t.Context(), "PutParameter",
		map[string]any{"Name": name, "Value": "5e5e", "Type": "SecureString"}, &struct{}{}); err != nil {
		t.Fatal(err)
	}
	if got, err := cloud.Secret(t.Context(), name); err != nil || got != "5e5e" {
		t.Errorf("the secret is %q, %v", got, err)
	}
	if got, err := cloud.Secret(t.Context(), name+"2"); err == nil {
		t.Errorf("a secret that is not there is %q", got)
	}
}

// Of several concurrent writers, only the first succeeds.
func testParameterIsWrittenOnce(t *testing.T) {
	cloud := openEmulated(t, "ssm")
	p := cloud.Parameter("/underlay/test/genesis")
	if got, err := p.Read(t.Context()); err != nil || got != "" {
		t.Fatalf("before: %q, %v", got, err)
	}
	var running sync.WaitGroup
	seen := make([]string, 8)
	for i := range seen {
		running.Go(func() {
			if err := p.Create(t.Context(), fmt.Sprint("value ", i)); err != nil {
				t.Errorf("create: %v", err)
			}
			var err error
			if seen[i], err = p.Read(t.Context()); err != nil {
				t.Errorf("read: %v", err)
			}
		})
	}
	running.Wait()
	if first := seen[0]; first == "" ||
		slices.ContainsFunc(seen, func(s string) bool { return s != first }) {
		t.Errorf("seen are %q", seen)
	}
}

// Requests are retried when AWS is busy. Permanent refusals are not.
func TestRequestsAreRetried(t *testing.T) {
	for code, want := range map[string]int{"SlowDown": 2, "RequestThrottledException": 2,
		"AccessDenied": 1} {
		tries := 0
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if tries++; tries == 1 {
				w.WriteHeader(http.StatusBadRequest)
				fmt.Fprintf(w, "<Response><Error><Code>%s</Code></Error></Response>", code)
			} else if r.FormValue("Action") != "Act" {
				t.Errorf("the second request is %v", r.Form)
			}
		}))
		defer server.Close()
		setAWS(t, server.URL)
		if err := open(t).query(t.Context(), "ec2", ec2Version, "Act", nil, nil); tries != want ||
			(err == nil) != (want == 2) {
			t.Errorf("%s: %v after %d attempts, want %d", code, err, tries, want)
		}
	}
}

// Objects have URLs in the region's partition, with a host name that S3's certificate covers.
func TestObjectURLs(t *testing.T) {
	setAWS(t, "")
	for _, c := range []struct{ region, bucket, want string }{
		{"eu-central-1", "pins", "pins.s3.eu-central-1.amazonaws.com"},
		{"us-east-1", "pins", "pins.s3.us-east-1.amazonaws.com"},
		{"cn-north-1", "pins", "pins.s3.cn-north-1.amazonaws.com.cn"},
		{"us-gov-west-1", "pins", "pins.s3.us-gov-west-1.amazonaws.com"},
		{"eusc-de-east-1", "pins", "pins.s3.eusc-de-east-1.amazonaws.eu"},
		{"eu-central-1", "example.org", "s3.eu-central-1.amazonaws.com/example.org"},
		{"us-east-1", "Legacy", "s3.us-east-1.amazonaws.com/Legacy"},
	} {
		t.Setenv("AWS_REGION", c.region)
		o, err := open(t).S3(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		got, err := s3.NewPresignClient(s3.New(o)).PresignPutObject(t.Context(), // sends nothing
			&s3.PutObjectInput{Bucket: &c.bucket, Key: new("a/b c")})
		if want := "https://" + c.want + "/a/b%20c?"; err != nil || !strings.HasPrefix(got.URL, want) {
			t.Errorf("got %v, %v; want %s", got, err, want)
		}
	}
}

// An instance takes the domain from its metadata, so that it works in a new partition.
func TestDomainFromMetadata(t *testing.T) {
	metadata := map[string]string{
		"api/token": "token", "meta-data/services/domain": "aws.example",
		"meta-data/iam/security-credentials/": "peer",
		"meta-data/iam/security-credentials/peer": `{"Code":"Success","AccessKeyId":"a",` +
			`"SecretAccessKey":"s","Expiration":"2999-01-01T00:00:00Z"}`,
	}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("X-Aws-Ec2-Metadata-Token-Ttl-Seconds", "300")
		_, _ = io.WriteString(w, metadata[strings.TrimPrefix(r.URL.Path, "/latest/")])
	}))
	defer server.Close()
	setAWS(t, "")
	t.Setenv("AWS_EC2_METADATA_SERVICE_ENDPOINT", server.URL)
	t.Setenv("AWS_ACCESS_KEY_ID", "")
	t.Setenv("AWS_REGION", "new-1")
	got, err := open(t).endpoint(t.Context(), "ec2", "new-1")
	if want := "https://ec2.new-1.aws.example"; err != nil || got != want {
		t.Errorf("got %s, %v; want %s", got, err, want)
	}
	o, err := open(t).S3(t.Context())
	if want := "https://s3.new-1.aws.example"; err != nil || o.BaseEndpoint == nil ||
		*o.BaseEndpoint != want {
		t.Errorf("got %v, %v; want %s", o.BaseEndpoint, err, want)
	}
}

// Keys and region come from a profile in the shared files, unless the environment has them.
func TestSharedFiles(t *testing.T) {
	setAWS(t, "")
	for variable, content := range map[string]string{
		"AWS_CONFIG_FILE":             "[profile ops]\nregion = eu-west-3\n",
		"AWS_SHARED_CREDENTIALS_FILE": "[ops]\naws_access_key_id = shared\naws_secret_access_key = s\n",
	} {
		file := filepath.Join(t.TempDir(), "file")
		if err := os.WriteFile(file, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		t.Setenv(variable, file)
	}
	t.Setenv("AWS_PROFILE", "ops")
	for _, want := range []string{"test in eu-central-1", "shared in eu-west-3"} {
		o, err := open(t).S3(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		keys, err := o.Credentials.Retrieve(t.Context())
		if got := keys.AccessKeyID + " in " + o.Region; err != nil || got != want {
			t.Errorf("got %s, %v; want %s", got, err, want)
		}
		t.Setenv("AWS_ACCESS_KEY_ID", "")
		t.Setenv("AWS_REGION", "")
	}
}
