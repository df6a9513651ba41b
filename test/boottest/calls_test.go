package boottest

import (
	"bytes"
	"encoding/json"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
)

// fault is the response to a refused request.
type fault struct {
	status        int
	code, message string
}

func (f *fault) Error() string { return f.code + ": " + f.message }

func refuse(code, format string, args ...any) error {
	return &fault{http.StatusBadRequest, code, fmt.Sprintf(format, args...)}
}

// serveCall answers the requests to all services of AWS, which are at one endpoint
// (AWS_ENDPOINT_URL). It also serves the packages.
func (r *region) serveCall(w http.ResponseWriter, req *http.Request) {
	r.mu.Lock()
	defer r.mu.Unlock()
	by, signed := r.caller(req), req.Header.Get("Authorization")
	if !strings.Contains(signed, "Credential="+operatorKey+"/") &&
		(by == nil || !strings.Contains(signed, "Credential="+by.accessKey()+"/")) {
		writeFault(w, req, &fault{http.StatusForbidden, "AuthFailure",
			"the credentials are not those of the calling instance"})
		return
	}
	if file := r.packages[req.URL.Path]; file != "" {
		servePackage(w, req, file, r.nth(by.id, "package"))
		return
	}
	if refused := r.throttle(by, req); refused != nil {
		writeFault(w, req, refused)
		return
	}
	var answer any
	var err error
	switch {
	case strings.HasPrefix(req.Header.Get("X-Amz-Target"), "AmazonSSM."):
		r.parameter(by, w, req)
		return
	case req.Method == http.MethodPut: // an object
		r.objects[strings.TrimPrefix(req.URL.Path, "/")], err = io.ReadAll(req.Body)
		w.Header().Set("ETag", `"object"`)
	default:
		answer, err = r.query(by, req)
	}
	if refused, isFault := errors.AsType[*fault](err); isFault {
		writeFault(w, req, refused)
		return
	}
	if err == nil {
		err = xml.NewEncoder(w).Encode(answer)
	}
	if err != nil {
		r.t.Errorf("answer %s: %v", req.RemoteAddr, err)
	}
}

// servePackage denies an instance's first request, because a new policy of IAM applies late.
func servePackage(w http.ResponseWriter, req *http.Request, file string, request int) {
	if request == 1 {
		w.WriteHeader(http.StatusForbidden)
		return
	}
	http.ServeFile(w, req, file)
}

// throttle refuses an instance's first requests of each action, in the words of its service.
func (r *region) throttle(by *instance, req *http.Request) *fault {
	if by == nil || req.Method != http.MethodPost {
		return nil
	}
	target := req.Header.Get("X-Amz-Target")
	switch {
	case r.nth(by.id, target, req.FormValue("Action")) > r.throttles:
		return nil
	case target != "":
		return &fault{http.StatusBadRequest, "ThrottlingException", "Rate exceeded"}
	case strings.Contains(req.Header.Get("Authorization"), "/ec2/"):
		return &fault{http.StatusServiceUnavailable, "RequestLimitExceeded", "Request limit exceeded."}
	}
	return &fault{http.StatusBadRequest, "Throttling", "Rate exceeded"}
}

func writeFault(w http.ResponseWriter, req *http.Request, f *fault) {
	format := "<ErrorResponse><Error><Code>%s</Code><Message>%s</Message></Error></ErrorResponse>"
	if req.Header.Get("X-Amz-Target") != "" {
		format = `{"__type":%q,"message":%q}`
	} else if strings.Contains(req.Header.Get("Authorization"), "/ec2/") {
		format = "<Response><Errors><Error><Code>%s</Code><Message>%s</Message></Error></Errors>" +
			"</Response>"
	}
	w.WriteHeader(f.status)
	fmt.Fprintf(w, format, f.code, f.message)
}

// parameter answers a request to Systems Manager. An instance's first read of a parameter after its
// own write does not see that write.
func (r *region) parameter(by *instance, w http.ResponseWriter, req *http.Request) {
	body, _ := io.ReadAll(req.Body) // the store refuses a cut one
	req.Body = io.NopCloser(bytes.NewReader(body))
	var in struct{ Name string }
	if json.Unmarshal(body, &in) == nil && by != nil {
		if req.Header.Get("X-Amz-Target") == "AmazonSSM.PutParameter" {
			r.nth(by.id, "wrote", in.Name)
		} else if r.asked[by.id+" wrote "+in.Name] > 0 && r.nth(by.id, "read", in.Name) == 1 {
			writeFault(w, req, &fault{http.StatusBadRequest, "ParameterNotFound", in.Name})
			return
		}
	}
	before := len(r.store.Versions(genesisName))
	r.store.ServeHTTP(w, req) // the short answer stays in the server's buffer
	if r.onWrite != nil && len(r.store.Versions(genesisName)) > before {
		r.onWrite(by)
	}
}

// query answers a request to EC2 or CloudFormation.
func (r *region) query(by *instance, req *http.Request) (any, error) {
	switch action := req.FormValue("Action"); action {
	case "DescribeInstances":
		return r.describeInstances(by, req)
	case "DescribeVolumes":
		v := r.volumes[req.FormValue("VolumeId.1")]
		if v == nil || r.nth(v.id, "described") == 1 {
			return nil, refuse("InvalidVolume.NotFound", "%s", req.FormValue("VolumeId.1"))
		}
		return describeVolume(v), nil
	case "AttachVolume":
		return r.attachVolume(by, req)
	case "DescribeStacks", "DescribeStackResources":
		return r.describeStack(by, action), nil
	case "SignalResource":
		return r.signal(by, req)
	default:
		return nil, refuse("InvalidAction", "%s", action)
	}
}

// takenNames are the device names that the image uses: two for instance stores, and one for a disk
// of its own.
func takenNames() []string { return []string{"/dev/sdb", "/dev/sdc", "/dev/sdf"} }

func (r *region) attachVolume(by *instance, req *http.Request) (any, error) {
	v, name := r.volumes[req.FormValue("VolumeId")], req.FormValue("Device")
	if v == nil || req.FormValue("InstanceId") != by.id {
		return nil, refuse("InvalidParameterValue", "%s to %s", req.FormValue("VolumeId"),
			req.FormValue("InstanceId"))
	}
	if slices.Contains(takenNames(), name) {
		return nil, refuse("InvalidParameterValue", "Attachment point %s is already in use", name)
	}
	if err := r.attach(v, by); err != nil {
		return nil, refuse("VolumeInUse", "%v", err)
	}
	return struct {
		XMLName xml.Name `xml:"AttachVolumeResponse"`
		Status  string   `xml:"status"`
	}{Status: "attaching"}, nil
}

type describedInstance struct {
	ID    string `xml:"instanceId"`
	State string `xml:"instanceState>name"`
	Addr  string `xml:"privateIpAddress"`
}

// describeInstances omits each instance from the first answer that would show it to the caller.
func (r *region) describeInstances(by *instance, req *http.Request) (any, error) {
	var found struct {
		XMLName   xml.Name            `xml:"DescribeInstancesResponse"`
		Instances []describedInstance `xml:"reservationSet>item>instancesSet>item"`
	}
	for _, i := range r.sorted() {
		matches, err := i.matches(req)
		if err != nil {
			return nil, err
		}
		if matches && r.nth(by.id, "sees", i.id) > 1 {
			found.Instances = append(found.Instances, describedInstance{i.id, i.state, i.addr})
		}
	}
	return found, nil
}

// matches reports whether the instance matches all filters of a request.
func (i *instance) matches(req *http.Request) (bool, error) {
	for n := 1; req.FormValue(fmt.Sprintf("Filter.%d.Name", n)) != ""; n++ {
		name := req.FormValue(fmt.Sprintf("Filter.%d.Name", n))
		value := ""
		tag, isTag := strings.CutPrefix(name, "tag:")
		switch {
		case name == "instance-id":
			value = i.id
		case name == "instance-state-name":
			value = i.state
		case isTag:
			value = i.tags()[tag]
		default:
			return false, refuse("InvalidParameterValue", "filter %s", name)
		}
		found := false
		for k := 1; !found && req.Form.Has(fmt.Sprintf("Filter.%d.Value.%d", n, k)); k++ {
			found = value == req.FormValue(fmt.Sprintf("Filter.%d.Value.%d", n, k))
		}
		if !found {
			return false, nil
		}
	}
	return true, nil
}

// describeVolume describes a volume. The first description after an attachment does not show it.
func describeVolume(v *volume) any {
	type attachment struct {
		Instance string `xml:"instanceId"`
		Status   string `xml:"status"`
	}
	var found struct {
		XMLName     xml.Name     `xml:"DescribeVolumesResponse"`
		ID          string       `xml:"volumeSet>item>volumeId"`
		Snapshot    string       `xml:"volumeSet>item>snapshotId"`
		Status      string       `xml:"volumeSet>item>status"`
		Attachments []attachment `xml:"volumeSet>item>attachmentSet>item"`
	}
	found.ID, found.Snapshot, found.Status = v.id, v.snapshot, "available"
	if v.stale--; v.holder != nil && v.stale < 0 {
		found.Status, found.Attachments = "in-use", []attachment{{v.holder.id, "attached"}}
	}
	return found
}
