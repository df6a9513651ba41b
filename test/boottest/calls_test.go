package boottest

import (
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"time"
)

// fault is the answer to a refused request.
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
	if file := r.packages[req.URL.Path]; file != "" && req.Method == http.MethodGet {
		http.ServeFile(w, req, file)
		return
	}
	by, signed := r.caller(req), req.Header.Get("Authorization")
	if !strings.Contains(signed, "Credential="+operatorKey+"/") &&
		(by == nil || !strings.Contains(signed, "Credential="+by.accessKey()+"/")) {
		answerFault(w, &fault{http.StatusForbidden, "AuthFailure",
			"the credentials are not those of the calling instance"})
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
	default:
		answer, err = r.query(by, req)
	}
	if refused, isFault := errors.AsType[*fault](err); isFault {
		answerFault(w, refused)
		return
	}
	if err == nil {
		err = xml.NewEncoder(w).Encode(answer)
	}
	if err != nil {
		r.t.Errorf("answer %s: %v", req.RemoteAddr, err)
	}
}

func answerFault(w http.ResponseWriter, f *fault) {
	w.WriteHeader(f.status)
	fmt.Fprintf(w,
		"<Response><Errors><Error><Code>%s</Code><Message>%s</Message></Error></Errors></Response>",
		f.code, f.message)
}

// parameter answers a request to Systems Manager.
func (r *region) parameter(by *instance, w http.ResponseWriter, req *http.Request) {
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
		return r.describeInstances(req)
	case "DescribeVolumes":
		v := r.volumes[req.FormValue("VolumeId.1")]
		if v == nil {
			return nil, refuse("InvalidVolume.NotFound", "%s", req.FormValue("VolumeId.1"))
		}
		return describeVolume(v), nil
	case "AttachVolume":
		v := r.volumes[req.FormValue("VolumeId")]
		if v == nil || req.FormValue("InstanceId") != by.id {
			return nil, refuse("InvalidParameterValue", "%s to %s", req.FormValue("VolumeId"),
				req.FormValue("InstanceId"))
		}
		if err := r.attach(v, by); err != nil {
			return nil, refuse("VolumeInUse", "%v", err)
		}
		return struct {
			XMLName xml.Name `xml:"AttachVolumeResponse"`
			Status  string   `xml:"status"`
		}{Status: "attached"}, nil
	case "DescribeStacks":
		return struct {
			XMLName xml.Name `xml:"DescribeStacksResponse"`
		}{}, nil
	case "SignalResource":
		return r.signal(by, req)
	default:
		return nil, refuse("InvalidAction", "%s", action)
	}
}

func (r *region) signal(by *instance, req *http.Request) (any, error) {
	resource := req.FormValue("LogicalResourceId")
	if req.FormValue("StackName") != by.stack ||
		!slices.Contains([]string{"SlotA", "SlotB", "SlotC", "SlotD", "SlotE", "SlotF", "Formed"},
			resource) {
		return nil, refuse("ValidationError", "stack %s does not wait for %s", req.FormValue("StackName"),
			resource)
	}
	if status := req.FormValue("Status"); status != "SUCCESS" {
		resource += " " + status
	}
	r.signals = append(r.signals, signalled{resource, req.FormValue("UniqueId"), time.Now()})
	return struct {
		XMLName xml.Name `xml:"SignalResourceResponse"`
	}{}, nil
}

type describedInstance struct {
	ID    string `xml:"instanceId"`
	State string `xml:"instanceState>name"`
	Addr  string `xml:"privateIpAddress"`
}

func (r *region) describeInstances(req *http.Request) (any, error) {
	var found struct {
		XMLName   xml.Name            `xml:"DescribeInstancesResponse"`
		Instances []describedInstance `xml:"reservationSet>item>instancesSet>item"`
	}
	for _, i := range r.sorted() {
		matches, err := i.matches(req)
		if err != nil {
			return nil, err
		}
		if matches {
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

func describeVolume(v *volume) any {
	type attachment struct {
		Instance string `xml:"instanceId"`
		Status   string `xml:"status"`
	}
	var found struct {
		XMLName     xml.Name     `xml:"DescribeVolumesResponse"`
		ID          string       `xml:"volumeSet>item>volumeId"`
		Status      string       `xml:"volumeSet>item>status"`
		Attachments []attachment `xml:"volumeSet>item>attachmentSet>item"`
	}
	found.ID, found.Status = v.id, "available"
	if v.holder != nil {
		found.Status, found.Attachments = "in-use", []attachment{{v.holder.id, "attached"}}
	}
	return found
}
