package aws

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"
)

// ErrExists reports a machine that still exists in EC2, and so may come back.
var ErrExists = errors.New("EC2 still has the machine")

// Machine returns the globally unique name of this machine: ACCOUNT/REGION/INSTANCE.
func (c *Cloud) Machine(ctx context.Context) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	me, err := c.metadata.GetInstanceIdentityDocument(ctx, nil)
	if err != nil {
		return "", fmt.Errorf("ask EC2 which machine this is: %w", err)
	}
	if me.AccountID == "" || me.Region == "" || me.InstanceID == "" {
		return "", errors.New("ask EC2 which machine this is: the response lacks the account, the " +
			"region or the instance")
	}
	return me.AccountID + "/" + me.Region + "/" + me.InstanceID, nil
}

// Gone returns nil if a machine, named as by Machine, will certainly never run again: EC2 has
// terminated it, or no longer knows it. The error is ErrExists if the machine is in any other
// state, including stopped. Any other error means that the state is unknown.
//
// An unknown machine proves nothing if the request went to another account or region. This machine
// must therefore be in the same account and region, and appear in the response. Gone needs
// ec2:DescribeInstances.
func (c *Cloud) Gone(ctx context.Context, machine string) error {
	me, err := c.Machine(ctx)
	if err != nil {
		return err
	}
	home, self := splitMachine(me)
	where, instance := splitMachine(machine)
	if where != home || instance == "" {
		return fmt.Errorf("look up machine %q: only those of %s can be looked up from here",
			machine, home)
	}
	// Use a filter, because EC2 would refuse a list with unknown IDs.
	found, err := c.instances(ctx, map[string][]string{"instance-id": {instance, self}})
	if err != nil {
		return fmt.Errorf("look up EC2 instance %s: %w", instance, err)
	}
	states := make(map[string]string)
	for _, i := range found {
		states[i.ID] = i.State
	}
	switch state := states[instance]; {
	case states[self] == "":
		return fmt.Errorf("look up instance %s: EC2's response lacks this machine, %s: the credentials "+
			"or the region are not its own", instance, self)
	case state != "" && state != "terminated":
		return fmt.Errorf("%w: %s is %s", ErrExists, instance, state)
	}
	return nil
}

// splitMachine splits the name of a machine.
func splitMachine(machine string) (where, instance string) {
	i := strings.LastIndexByte(machine, '/')
	return machine[:max(0, i)], machine[i+1:]
}

// Tagged returns the private addresses of the running machines that have all the tags. It needs
// ec2:DescribeInstances.
func (c *Cloud) Tagged(ctx context.Context, tags map[string]string) (addrs []string, err error) {
	filters := map[string][]string{"instance-state-name": {"running"}}
	for key, value := range tags {
		filters["tag:"+key] = []string{value}
	}
	found, err := c.instances(ctx, filters)
	for _, i := range found {
		if i.Addr != "" {
			addrs = append(addrs, i.Addr)
		}
	}
	if err != nil {
		return addrs, fmt.Errorf("list EC2 instances with the tags %v: %w", tags, err)
	}
	return addrs, nil
}

type instance struct {
	ID    string `xml:"instanceId"`
	State string `xml:"instanceState>name"`
	Addr  string `xml:"privateIpAddress"`
}

// instances returns the instances that match all filters. With an error it may still return some.
func (c *Cloud) instances(ctx context.Context,
	filters map[string][]string) (all []instance, err error) {
	params := make(url.Values)
	for i, name := range slices.Sorted(maps.Keys(filters)) {
		params.Set(fmt.Sprintf("Filter.%d.Name", i+1), name)
		for j, value := range filters[name] {
			params.Set(fmt.Sprintf("Filter.%d.Value.%d", i+1, j+1), value)
		}
	}
	for {
		var page struct {
			Instances []instance `xml:"reservationSet>item>instancesSet>item"`
			Next      string     `xml:"nextToken"`
		}
		err = c.query(ctx, "ec2", ec2Version, "DescribeInstances", params, &page)
		all = append(all, page.Instances...)
		if err != nil || page.Next == "" {
			return all, err
		}
		params.Set("NextToken", page.Next)
	}
}
