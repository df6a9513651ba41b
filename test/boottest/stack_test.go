package boottest

import (
	"encoding/xml"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"
)

// stackSignal is a signal to a stack.
type stackSignal struct {
	resource, instance string
	at                 time.Time
}

// awaited returns the resources for which the stack waits. It never moves on, so that tests see the
// signals of all machines.
func (r *region) awaited() []string {
	resources := []string{"SlotA", "SlotB", "SlotC", "SlotD", "SlotE", "SlotF"}
	if r.early {
		return resources
	}
	return append(resources, "Formed")
}

// setEarly says whether the stack has yet to reach Formed.
func (r *region) setEarly(early bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.early = early
}

// triedEarly returns nil if an instance was about to signal before the stack reached Formed.
func (r *region) triedEarly(i *instance) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.asked[i.id+" early"] == 0 {
		return fmt.Errorf("%s in slot %s has not turned to the stack", i.id, i.slot)
	}
	return nil
}

// describeStack answers DescribeStacks and DescribeStackResources.
func (r *region) describeStack(by *instance, action string) any {
	type resource struct {
		Name   string `xml:"LogicalResourceId"`
		Status string `xml:"ResourceStatus"`
	}
	answer := struct {
		XMLName   xml.Name
		Status    string     `xml:"DescribeStacksResult>Stacks>member>StackStatus"`
		Resources []resource `xml:"DescribeStackResourcesResult>StackResources>member"`
	}{XMLName: xml.Name{Local: action + "Response"}, Status: "CREATE_IN_PROGRESS"}
	for _, name := range r.awaited() {
		answer.Resources = append(answer.Resources, resource{name, "CREATE_IN_PROGRESS"})
	}
	if r.early && by != nil {
		r.nth(by.id, "early")
	}
	return answer
}

// signal records a signal. It accepts and forgets an early one, and refuses each first success.
func (r *region) signal(by *instance, req *http.Request) (any, error) {
	resource, status := req.FormValue("LogicalResourceId"), req.FormValue("Status")
	switch {
	case r.early && resource == "Formed":
		r.nth(by.id, "early")
	case req.FormValue("StackName") != by.stack || !slices.Contains(r.awaited(), resource),
		status == "SUCCESS" && r.nth(by.id, resource) == 1:
		return nil, refuse("ValidationError", "stack %s does not wait for %s", req.FormValue("StackName"),
			resource)
	default:
		resource = strings.TrimSuffix(resource+" "+status, " SUCCESS")
		r.signals = append(r.signals, stackSignal{resource, req.FormValue("UniqueId"), time.Now()})
	}
	return struct {
		XMLName xml.Name `xml:"SignalResourceResponse"`
	}{}, nil
}

// signalOf returns the time at which an instance has signalled a resource. The resource of a
// failure ends with " FAILURE".
func (r *region) signalOf(resource string, i *instance) (time.Time, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, s := range r.signals {
		if s.resource == resource && s.instance == i.id {
			return s.at, nil
		}
	}
	return time.Time{}, fmt.Errorf("%s in slot %s has not signalled %s", i.id, i.slot, resource)
}

// reasonsOf returns the reasons that an instance has stored for the operator.
func (r *region) reasonsOf(i *instance) (reasons string) {
	for _, version := range r.store.Versions("/underlay/" + i.stack + "/boot-failure") {
		if strings.HasPrefix(version.Value, i.id+": slot "+i.slot+": ") {
			reasons += version.Value + "\n"
		}
	}
	return reasons
}
