package deploy

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/underlay/underlay/internal/aws"
)

// TestRequestsAreWithinLimits checks the requests of a peer to AWS: their parameters must exist and
// have valid values.
func TestRequestsAreWithinLimits(t *testing.T) {
	data := botocoreData(t)
	r := startRecorder(t)
	cloud, err := aws.Open(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	ctx, genesis := t.Context(), cloud.Parameter("/underlay/prod/genesis-sg-1")
	_, taggedErr := cloud.Tagged(ctx, map[string]string{"underlay:cluster": "prod"})
	_, secretErr := cloud.Secret(ctx, "/underlay/prod/secret")
	_, saveErr := cloud.SaveSecret(ctx, "/underlay/prod/settings", "log.level: debug", "arn:key")
	_, stackErr := cloud.StackParameters(ctx, "prod")
	for _, err := range []error{
		cloud.SaveBootFailure(ctx, "prod", "a reason"),
		saveErr, stackErr, cloud.SignalFailure(ctx, "prod", "SlotA"),
		taggedErr, secretErr, genesis.Create(ctx, "12D3KooW"), cloud.Signal(ctx, "prod", "SlotA"),
		cloud.CompleteTermination(ctx), cloud.Gone(ctx, "123456789012/us-east-1/"+instanceID),
		cloud.Attach(ctx, "vol-0123456789abcdef0", func(string) {}),
	} {
		if err != nil {
			t.Error(err)
		}
	}
	var calls []string
	for _, call := range r.calls {
		m := readModel(t, data, call.service)
		input := m.Operations[call.action].Input.Shape
		if input == "" {
			t.Errorf("botocore has no call %s of %s", call.action, call.service)
		}
		for _, fault := range m.refusals(input, call) {
			t.Errorf("%s: %s", call.action, fault)
		}
		calls = append(calls, call.action)
	}
	slices.Sort(calls)
	if want := []string{"AttachVolume", "CompleteLifecycleAction", "DescribeInstances",
		"DescribeStackResources", "DescribeStacks", "DescribeVolumes", "GetParameter", "PutParameter",
		"SignalResource"}; !slices.Equal(slices.Compact(calls), want) {
		t.Errorf("got calls %v, want %v", calls, want)
	}
}

func TestRefusedRequests(t *testing.T) {
	m := readModel(t, botocoreData(t), "ec2")
	for query, faults := range map[string]int{
		"VolumeId=vol-1&InstanceId=i-1&Device=/dev/sdf": 0,
		"VolumeId=vol-1&Device=/dev/sdf":                1, // no instance
		"VolumeId=vol-1&InstanceId=i-1&Device=b&Disk=1": 1, // no such parameter
	} {
		form, err := url.ParseQuery(query)
		if err != nil {
			t.Fatal(err)
		}
		if got := m.refusals("AttachVolumeRequest", request{form: form}); len(got) != faults {
			t.Errorf("check %s: got faults %q, want %d", query, got, faults)
		}
	}
}

// request is a request to AWS. Its parameters are in a form or in JSON.
type request struct {
	service, action string
	form            url.Values
	body            map[string]any
}

// refusals returns the invalid and missing parameters of a request.
func (m model) refusals(input string, r request) (found []string) {
	given := make(map[string]bool)
	for name, value := range r.body {
		given[name] = true
		if m.Shapes[input].Members[name].Shape == "" {
			found = append(found, name+" does not exist")
		}
		found = append(found, m.faults(m.Shapes[input].Members[name].Shape, name, value)...)
	}
	for name, values := range r.form {
		if name == "Action" || name == "Version" {
			continue
		}
		first, rest, _ := strings.Cut(name, ".")
		key, shape := m.member(input, first)
		given[key] = true
		for part := range strings.SplitSeq(rest, ".") {
			if regexp.MustCompile(`^\d+$`).MatchString(part) {
				shape = m.Shapes[shape].Member.Shape
			} else if part != "" {
				_, shape = m.member(shape, part)
			}
		}
		if shape == "" {
			found = append(found, name+" does not exist")
		} else if reason := m.refuses(shape, values[0]); reason != "" {
			found = append(found, name+": "+reason)
		}
	}
	for _, name := range m.Shapes[input].Required {
		if !given[name] {
			found = append(found, name+" is missing")
		}
	}
	return found
}

// member returns the field of a structure that has this name in a form.
func (m model) member(structure, name string) (key, shape string) {
	for key, member := range m.Shapes[structure].Members {
		inForm := cmp.Or(member.QueryName, member.LocationName, key)
		if strings.ToUpper(inForm[:1])+inForm[1:] == name {
			return key, member.Shape
		}
	}
	return "", ""
}

const instanceID = "i-0123456789abcdef0"

// recorder answers a peer's requests to AWS and records them.
type recorder struct {
	mu       sync.Mutex
	calls    []request
	attached bool
}

func startRecorder(t *testing.T) *recorder {
	t.Helper()
	r := &recorder{}
	server := httptest.NewServer(r)
	t.Cleanup(server.Close)
	for name, value := range map[string]string{
		"AWS_ENDPOINT_URL": server.URL, "AWS_EC2_METADATA_SERVICE_ENDPOINT": server.URL,
		"AWS_REGION": region, "AWS_ACCESS_KEY_ID": "test", "AWS_SECRET_ACCESS_KEY": "test",
		"AWS_CONFIG_FILE": os.DevNull, "AWS_SHARED_CREDENTIALS_FILE": os.DevNull,
	} {
		t.Setenv(name, value)
	}
	return r
}

// ServeHTTP answers every request with success.
func (r *recorder) ServeHTTP(w http.ResponseWriter, req *http.Request) {
	if strings.HasPrefix(req.URL.Path, "/latest/") {
		w.Header().Set("X-Aws-Ec2-Metadata-Token-Ttl-Seconds", "600")
		answer := instanceID
		if strings.HasSuffix(req.URL.Path, "/document") {
			answer = `{"accountId":"123456789012","region":"` + region + `","instanceId":"` +
				instanceID + `"}`
		}
		_, _ = io.WriteString(w, answer) // the client is this test
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	call := request{service: strings.Split(req.Header.Get("Authorization"), "/")[3]}
	if _, action, isJSON := strings.Cut(req.Header.Get("X-Amz-Target"), "."); isJSON {
		call.action = action
		if err := json.NewDecoder(req.Body).Decode(&call.body); err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		_, _ = io.WriteString(w, `{"Parameter": {"Value": "1"}}`)
	} else {
		call.action = req.FormValue("Action")
		call.form = req.PostForm
		r.attached = r.attached || call.action == "AttachVolume"
		_, _ = io.WriteString(w, r.respond(call.action))
	}
	r.calls = append(r.calls, call)
}

func (r *recorder) respond(action string) string {
	switch {
	case action == "DescribeInstances":
		return fmt.Sprintf("<r><reservationSet><item><instancesSet><item><instanceId>%s</instanceId>"+
			"<instanceState><name>terminated</name></instanceState></item></instancesSet></item>"+
			"</reservationSet></r>", instanceID)
	case action == "DescribeVolumes" && r.attached:
		return fmt.Sprintf("<r><volumeSet><item><status>in-use</status><attachmentSet><item>"+
			"<instanceId>%s</instanceId><status>attached</status></item></attachmentSet></item>"+
			"</volumeSet></r>", instanceID)
	case action == "DescribeVolumes":
		return "<r><volumeSet><item><status>available</status></item></volumeSet></r>"
	}
	return "<r/>"
}
