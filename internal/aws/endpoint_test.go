package aws

import (
	"cmp"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/s3"
)

// callS3 sends one request with the options for S3.
func callS3(t *testing.T, c *Cloud) error {
	o, err := c.S3(t.Context())
	if err == nil {
		_, err = s3.New(o).HeadBucket(t.Context(), &s3.HeadBucketInput{Bucket: new("bucket")})
	}
	return err
}

// Each service takes the first of four endpoints, in the order of AWS's reference for all SDKs.
func TestOrderOfEndpoints(t *testing.T) {
	reached := make(chan string, 16)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasPrefix(r.URL.Path, "/latest/") {
			w.Header().Set("X-Aws-Ec2-Metadata-Token-Ttl-Seconds", "300")
			fmt.Fprint(w, "i-1")
			return
		}
		reached <- strings.Split(r.URL.Path, "/")[1]
		w.WriteHeader(http.StatusForbidden)
	}))
	defer server.Close()
	ctx, file := t.Context(), filepath.Join(t.TempDir(), "config")
	for id, call := range map[string]func(*Cloud) error{
		"S3":             func(c *Cloud) error { return callS3(t, c) },
		"SSM":            func(c *Cloud) error { _, err := c.Secret(ctx, "/name"); return err },
		"EC2":            func(c *Cloud) error { _, err := c.Tagged(ctx, nil); return err },
		"CLOUDFORMATION": func(c *Cloud) error { _, err := c.StackParameters(ctx, "prod"); return err },
		"AUTO_SCALING":   func(c *Cloud) error { return c.CompleteTermination(ctx) },
	} {
		order := []string{"variable", "global", "section", "profile"}
		for i, want := range order {
			t.Run(id+"/"+want, func(t *testing.T) {
				at := make(map[string]string)
				for _, name := range order[i:] {
					at[name] = server.URL + "/" + name
				}
				setAWS(t, at["global"])
				t.Setenv("AWS_ENDPOINT_URL_"+id, at["variable"])
				t.Setenv("AWS_EC2_METADATA_SERVICE_ENDPOINT", server.URL)
				t.Setenv("AWS_CONFIG_FILE", file)
				shared := fmt.Sprintf("[default]\nendpoint_url = %s\nservices = own\n[services own]\n"+
					"%s =\n  endpoint_url = %s\n", at["profile"],
					map[bool]string{true: strings.ToLower(id), false: "sts"}[at["section"] != ""],
					cmp.Or(at["section"], server.URL+"/sts"))
				if err := os.WriteFile(file, []byte(shared), 0o600); err != nil {
					t.Fatal(err)
				}
				if err := call(open(t)); len(reached) != 1 {
					t.Fatalf("got %d requests and %v, want one", len(reached), err)
				}
				if got := <-reached; got != want {
					t.Errorf("got a request to the endpoint of the %s", got)
				}
			})
		}
	}
}

func TestEndpointsAreIgnoredOrRefused(t *testing.T) {
	setAWS(t, "http://127.0.0.1:1")
	t.Setenv("AWS_ENDPOINT_URL_AUTO_SCALING", "127.0.0.1:1")
	if _, err := Open(t.Context()); err == nil ||
		!strings.Contains(err.Error(), "AWS_ENDPOINT_URL_AUTO_SCALING") {
		t.Errorf("an endpoint without a scheme: got %v, want an error that names the variable", err)
	}
	t.Setenv("AWS_IGNORE_CONFIGURED_ENDPOINT_URLS", "true")
	if custom := open(t).endpoints; len(custom) > 0 {
		t.Errorf("got the endpoints %v, want them ignored", custom)
	}
}

// The default region of other servers of S3 does not apply to the services of AWS.
func TestEndpointOfS3KeepsTheRegion(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("X-Aws-Ec2-Metadata-Token-Ttl-Seconds", "300")
		fmt.Fprint(w, `{"region":"eu-west-3"}`)
	}))
	defer server.Close()
	setAWS(t, "")
	t.Setenv("AWS_REGION", "")
	t.Setenv("AWS_ENDPOINT_URL_S3", server.URL)
	t.Setenv("AWS_EC2_METADATA_SERVICE_ENDPOINT", server.URL)
	cloud := open(t)
	o, err := cloud.S3(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if home, err := cloud.findRegion(t.Context()); home != "eu-west-3" || o.Region != "us-east-1" {
		t.Errorf("got %q, %v, and %s for S3; want eu-west-3 and us-east-1", home, err, o.Region)
	}
}
