// Package discover finds addresses at which other peers may be: in a list, a file, the DNS, or an
// inventory of machines.
//
// Addresses need not be correct. A handshake proves that a peer there knows the cluster's secret,
// so a wrong or old address does no harm.
//
// Start reading at [Parse].
package discover

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
)

// Resolver is the part of net.Resolver that this package uses.
type Resolver interface {
	LookupHost(ctx context.Context, host string) ([]string, error)
	LookupSRV(ctx context.Context, service, proto, name string) (string, []*net.SRV, error)
}

// Instances is an inventory of machines.
type Instances interface {
	// Tagged returns the private addresses of the running machines that have all the tags.
	Tagged(ctx context.Context, tags map[string]string) ([]string, error)
}

// source returns the current addresses, host:port, of a place. With an error it may still return
// some.
type source func(ctx context.Context) ([]string, error)

// Places are the places where peers may be. Only one goroutine at a time may use them.
type Places struct {
	dns       Resolver
	instances Instances
	all       []place
}

type place struct {
	text string
	find source
	last []string // the result of the last successful search
}

// Parse parses places: dns:NAME:PORT, srv:NAME, file:PATH, ec2:TAG=VALUE,...:PORT, or addresses,
// which are not checked.
func Parse(texts []string, dns Resolver, instances Instances) (*Places, error) {
	p := &Places{dns: dns, instances: instances}
	for _, text := range texts {
		find, err := p.parse(text)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", text, err)
		}
		p.all = append(p.all, place{text: text, find: find})
	}
	return p, nil
}

// Check returns the reason why a place is invalid, or nil.
func Check(place string) error {
	_, err := new(Places).parse(place)
	return err
}

// KindOf returns the kind of a place, or "" if it is an address.
func KindOf(place string) string {
	name, _, _ := strings.Cut(place, ":")
	if new(Places).kinds()[name] == nil {
		return ""
	}
	return name
}

// kinds returns the parser of the text after the colon for each kind of place.
func (p *Places) kinds() map[string]func(string) (source, error) {
	return map[string]func(string) (source, error){
		"dns": p.hosts, "srv": p.services, "file": file, "ec2": p.tagged,
	}
}

func (p *Places) parse(text string) (source, error) {
	name, rest, _ := strings.Cut(text, ":")
	if kind := p.kinds()[name]; kind != nil {
		return kind(rest)
	}
	return func(context.Context) ([]string, error) { return []string{text}, nil }, nil
}

// Addrs returns the addresses of all places. For a place that fails, it returns the error and the
// last known addresses: during the outage of a zone, EC2 fails all searches by tags.
func (p *Places) Addrs(ctx context.Context) (addrs []string, err error) {
	for i := range p.all {
		s := &p.all[i]
		found, failure := s.find(ctx)
		if failure == nil {
			s.last = found
		} else {
			err = errors.Join(err, fmt.Errorf("look for peers in %s: %w", s.text, failure))
		}
		addrs = slices.Concat(addrs, found, s.last)
	}
	slices.Sort(addrs)
	return slices.Compact(addrs), err
}
