package discover

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
)

// Source finds addresses, host:port, at which peers may be. Each call returns the current ones.
// Only one goroutine at a time may call it. It returns when ctx ends at the latest. With an error
// it may still return some addresses.
type Source interface {
	Addrs(ctx context.Context) ([]string, error)
}

// Kind returns the source of a place written as KIND:REST, from REST. The error says why REST is
// invalid.
type Kind func(rest string) (Source, error)

// Kinds returns dns:NAME:PORT, srv:NAME, file:PATH and ec2:TAG=VALUE,...:PORT. For a check of the
// syntax alone, instances may be nil.
func Kinds(instances Instances) map[string]Kind {
	resolver := net.DefaultResolver
	return map[string]Kind{
		"dns":  func(rest string) (Source, error) { return newHosts(resolver, rest) },
		"srv":  func(rest string) (Source, error) { return newServices(resolver, rest) },
		"file": func(rest string) (Source, error) { return newFile(rest) },
		"ec2":  func(rest string) (Source, error) { return newTagged(instances, rest) },
	}
}

// KindOf returns the kind of a place, or "" if it is an address.
func KindOf(place string) string {
	name, _, _ := strings.Cut(place, ":")
	if Kinds(nil)[name] == nil {
		return ""
	}
	return name
}

// Places are the places where peers may be. Each search checks all of them.
type Places struct {
	fixed   []string
	sources []place
}

type place struct {
	text string
	Source
	last []string // the result of the last successful search
}

// Fault is an invalid place in a list.
type Fault struct {
	Index   int // in the list
	Problem string
}

// Error returns the fault as one line.
func (f *Fault) Error() string { return fmt.Sprintf("place %d: %s", f.Index, f.Problem) }

// Parse parses places. Each has one of the given kinds or is an address, which is not checked. The
// error joins a [Fault] for each invalid place.
func Parse(texts []string, kinds map[string]Kind) (*Places, error) {
	p := &Places{}
	var errs []error
	for i, text := range texts {
		name, rest, _ := strings.Cut(text, ":")
		kind, known := kinds[name]
		if !known {
			p.fixed = append(p.fixed, text)
			continue
		}
		source, err := kind(rest)
		if err != nil {
			errs = append(errs, &Fault{Index: i, Problem: err.Error()})
			continue
		}
		p.sources = append(p.sources, place{text: text, Source: source})
	}
	return p, errors.Join(errs...)
}

// Fixed returns the addresses among the places. all reports whether there are no other places.
func (p *Places) Fixed() (addrs []string, all bool) { return p.fixed, len(p.sources) == 0 }

// Addrs implements Source. For a place that fails, it returns the error and the last known
// addresses: during the outage of a zone, EC2 fails all searches by tags.
func (p *Places) Addrs(ctx context.Context) ([]string, error) {
	addrs := slices.Clone(p.fixed)
	var errs []error
	for i := range p.sources {
		s := &p.sources[i]
		found, err := s.Addrs(ctx)
		if err == nil {
			s.last = found
		} else {
			errs = append(errs, fmt.Errorf("look for peers in %s: %w", s.text, err))
		}
		addrs = slices.Concat(addrs, found, s.last)
	}
	slices.Sort(addrs)
	return slices.Compact(addrs), errors.Join(errs...)
}
