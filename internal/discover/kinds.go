package discover

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/underlay/underlay/internal/textfile"
)

// hosts returns all addresses of a name, each with one peer on the same port.
func (p *Places) hosts(text string) (source, error) {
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
func (p *Places) services(name string) (source, error) {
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

// tagged returns the machines with some tags, each with one peer on the same port.
func (p *Places) tagged(text string) (source, error) {
	at := strings.LastIndex(text, ":")
	if at < 0 {
		return nil, errors.New("must be ec2:TAG=VALUE,...:PORT")
	}
	tags := make(map[string]string)
	for pair := range strings.SplitSeq(text[:at], ",") {
		key, value, ok := strings.Cut(pair, "=")
		if !ok || key == "" || value == "" {
			return nil, fmt.Errorf("must be ec2:TAG=VALUE,...:PORT; %q is not a tag with a value", pair)
		}
		tags[key] = value
	}
	return withPort(text[at+1:], func(ctx context.Context) ([]string, error) {
		return p.instances.Tagged(ctx, tags)
	})
}

// withPort adds a port to the hosts of a source.
func withPort(port string, hosts source) (source, error) {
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
func file(path string) (source, error) {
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
	for line := range strings.Lines(string(textfile.Plain(raw))) {
		line, _, _ = strings.Cut(line, "#")
		if line = strings.TrimSpace(line); line == "" {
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
