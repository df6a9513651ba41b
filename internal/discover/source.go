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
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/underlay/underlay/internal/textfile"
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

// lookupFunc returns the current addresses, host:port, of a place. With an error it may still
// return some.
type lookupFunc func(ctx context.Context) ([]string, error)

// Places are the places where peers may be. Only one goroutine at a time may use them.
type Places struct {
	dns       Resolver
	instances Instances
	all       []place
}

type place struct {
	text string
	find lookupFunc
	last []string // the result of the last successful lookup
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

// kinds maps each kind of place to a parser for the text after the colon.
func (p *Places) kinds() map[string]func(string) (lookupFunc, error) {
	return map[string]func(string) (lookupFunc, error){
		"dns": p.hosts, "srv": p.services, "file": file, "ec2": p.tagged,
	}
}

func (p *Places) parse(text string) (lookupFunc, error) {
	name, rest, _ := strings.Cut(text, ":")
	if kind := p.kinds()[name]; kind != nil {
		return kind(rest)
	}
	return func(context.Context) ([]string, error) { return []string{text}, nil }, nil
}

// Addrs returns the addresses of all places. For a place that fails, it returns the error and the
// last known addresses: during a zone outage, EC2 fails all tag searches.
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

// hosts returns all addresses of a name, each with one peer on the same port.
func (p *Places) hosts(text string) (lookupFunc, error) {
	name, port, err := net.SplitHostPort(text)
	if err != nil || name == "" {
		return nil, errors.New("must be dns:NAME:PORT")
	}
	return withPort(port, func(ctx context.Context) ([]string, error) {
		ips, err := p.dns.LookupHost(ctx, name)
		return ips, ignoreNotFound(err)
	})
}

// services returns the SRV records of a name.
func (p *Places) services(name string) (lookupFunc, error) {
	if name == "" || strings.ContainsAny(name, ":/ ") {
		return nil, errors.New("must be srv:NAME, for example srv:_underlay._tcp.example.org")
	}
	return func(ctx context.Context) (addrs []string, err error) {
		_, records, err := p.dns.LookupSRV(ctx, "", "", name)
		for _, r := range records {
			addrs = append(addrs, net.JoinHostPort(strings.TrimSuffix(r.Target, "."), fmt.Sprint(r.Port)))
		}
		return addrs, ignoreNotFound(err)
	}, nil
}

// ignoreNotFound accepts a name without records, because no peer may have registered yet.
func ignoreNotFound(err error) error {
	if fault, ok := errors.AsType[*net.DNSError](err); ok && fault.IsNotFound {
		return nil
	}
	return err
}

// tagged returns the machines with the given tags, each with one peer on the same port.
func (p *Places) tagged(text string) (lookupFunc, error) {
	pairs, portText, found := strings.CutLast(text, ":")
	if !found {
		return nil, errors.New("must be ec2:TAG=VALUE,...:PORT")
	}
	tags := make(map[string]string)
	for pair := range strings.SplitSeq(pairs, ",") {
		key, value, ok := strings.Cut(pair, "=")
		if !ok || key == "" || value == "" {
			return nil, fmt.Errorf("must be ec2:TAG=VALUE,...:PORT; %q is not a tag with a value", pair)
		}
		tags[key] = value
	}
	return withPort(portText, func(ctx context.Context) ([]string, error) {
		return p.instances.Tagged(ctx, tags)
	})
}

// withPort adds a port to the hosts of a source.
func withPort(port string, hosts lookupFunc) (lookupFunc, error) {
	if n, err := strconv.ParseUint(port, 10, 16); err != nil || n == 0 {
		return nil, errors.New("must have a port from 1 to 65535")
	}
	return func(ctx context.Context) ([]string, error) {
		addrs, err := hosts(ctx)
		for i, host := range addrs {
			addrs[i] = net.JoinHostPort(host, port)
		}
		return addrs, err
	}, nil
}

// file returns the addresses in a file. It is read each time, because another program may write it.
func file(path string) (lookupFunc, error) {
	if !filepath.IsAbs(path) {
		return nil, errors.New("must be file:PATH with an absolute path")
	}
	return func(context.Context) ([]string, error) { return readAddrs(path) }, nil
}

// readAddrs reads one address from each line; # begins a comment. A missing file has no addresses.
// If a line is invalid, readAddrs returns an error with the other addresses.
func readAddrs(path string) ([]string, error) {
	raw, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	var addrs []string
	for line := range strings.Lines(string(textfile.ToUTF8(raw))) {
		line, _, _ = strings.Cut(line, "#")
		line = strings.TrimSpace(line)
		if line == "" {
			continue
		}
		if _, _, splitErr := net.SplitHostPort(line); splitErr != nil {
			err = errors.Join(err, splitErr)
			continue
		}
		addrs = append(addrs, line)
	}
	return addrs, err
}
