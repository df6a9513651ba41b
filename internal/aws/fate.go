package aws

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"strings"
)

// ErrExists reports a machine that EC2 still has. It may come back.
var ErrExists = errors.New("EC2 still has the machine")

// Machine returns the globally unique name of this machine: ACCOUNT/REGION/INSTANCE.
func (c *Cloud) Machine(ctx context.Context) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	me, err := c.self.GetInstanceIdentityDocument(ctx, nil)
	if err != nil {
		return "", fmt.Errorf("ask EC2 which machine this is: %w", err)
	}
	if me.AccountID == "" || me.Region == "" || me.InstanceID == "" {
		return "", errors.New("ask EC2 which machine this is: the answer lacks the account, the " +
			"region or the instance")
	}
	return me.AccountID + "/" + me.Region + "/" + me.InstanceID, nil
}

// Gone returns nil if a machine, named as by Machine, will certainly never run again: EC2 has
// terminated it, or no longer knows it. The error is ErrExists if the machine is in any other
// state, including stopped. Any other error is the reason why the state is unknown.
//
// An unknown machine proves nothing if the request went to another account or region. This
// machine must therefore be in the same ones, and appear in the response. Gone needs
// ec2:DescribeInstances.
func (c *Cloud) Gone(ctx context.Context, machine string) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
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
	states, err := c.states(ctx, instance, self)
	switch state := states[instance]; {
	case err != nil:
		return err
	case states[self] == "":
		return fmt.Errorf("look up instance %s: EC2's answer lacks this machine, %s: the credentials "+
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

// states returns the states of the instances that EC2 knows. It uses a filter, because EC2 would
// refuse a list with unknown IDs.
func (c *Cloud) states(ctx context.Context, instances ...string) (map[string]string, error) {
	ask := url.Values{"Filter.1.Name": {"instance-id"}}
	for i, id := range instances {
		ask.Set(fmt.Sprintf("Filter.1.Value.%d", i+1), id)
	}
	var found struct {
		Instances []struct {
			ID    string `xml:"instanceId"`
			State string `xml:"instanceState>name"`
		} `xml:"reservationSet>item>instancesSet>item"`
	}
	if err := c.query(ctx, "ec2", ec2Version, "DescribeInstances", ask, &found); err != nil {
		return nil, fmt.Errorf("look up EC2 instances %v: %w", instances, err)
	}
	states := make(map[string]string)
	for _, i := range found.Instances {
		states[i.ID] = i.State
	}
	return states, nil
}
