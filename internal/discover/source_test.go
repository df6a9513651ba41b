package discover

import (
	"context"
	"errors"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// names is a DNS with one name.
type names struct {
	hosts    []string
	services []*net.SRV
	err      error
}

func (n *names) LookupHost(context.Context, string) ([]string, error) {
	return slices.Clone(n.hosts), n.err
}

func (n *names) LookupSRV(context.Context, string, string, string) (string, []*net.SRV, error) {
	return "", n.services, n.err
}

func TestPlacesAreAskedTogether(t *testing.T) {
	list := filepath.Join(t.TempDir(), "peers")
	dns := &names{hosts: []string{"10.0.0.2", "fd00::2"},
		services: []*net.SRV{{Target: "one.example.org.", Port: 7}}}
	p, err := Parse([]string{"10.0.0.1:9096", "dns:peers.example.org:9096",
		"srv:_underlay._tcp.example.org", "file:" + list}, dns, nil)
	if err != nil {
		t.Fatal(err)
	}
	expect := func(want ...string) {
		t.Helper()
		slices.Sort(want)
		if got, err := p.Addrs(t.Context()); err != nil || !slices.Equal(got, want) {
			t.Errorf("got %v, %v; want %v", got, err, want)
		}
	}
	expect("10.0.0.1:9096", "10.0.0.2:9096", "[fd00::2]:9096", "one.example.org:7")
	if err := os.WriteFile(list, []byte("# peers\n\n10.0.0.3:9096\n10.0.0.1:9096\n"),
		0o600); err != nil {
		t.Fatal(err)
	}
	dns.hosts, dns.services, dns.err = nil, nil, &net.DNSError{IsNotFound: true}
	expect("10.0.0.1:9096", "10.0.0.3:9096")
}

// If a place fails, or is invalid in part, the addresses of the others are still returned.
func TestFaultyPlaceHidesNoOther(t *testing.T) {
	list := filepath.Join(t.TempDir(), "peers")
	if err := os.WriteFile(list, []byte("nonsense\n10.0.0.3:9096\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	timeout := errors.New("timeout")
	p, err := Parse([]string{"dns:x:1", "file:" + list, "10.0.0.1:1"}, &names{err: timeout}, nil)
	if err != nil {
		t.Fatal(err)
	}
	got, err := p.Addrs(t.Context())
	if !slices.Equal(got, []string{"10.0.0.1:1", "10.0.0.3:9096"}) || !errors.Is(err, timeout) ||
		!strings.Contains(err.Error(), "nonsense") {
		t.Errorf("got %v, %v", got, err)
	}
}

func TestFixedPlaces(t *testing.T) {
	p, err := Parse([]string{"b:2", "a:1"}, nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	if got, err := p.Addrs(t.Context()); err != nil || !slices.Equal(got, []string{"a:1", "b:2"}) {
		t.Errorf("got %v, %v", got, err)
	}
}

func TestWrongPlacesAreNamed(t *testing.T) {
	for _, place := range []string{"dns:x", "dns::1", "dns:x:0", "srv:", "srv:a:1", "file:relative",
		"ec2:a=b", "ec2:a:1", "ec2:=b:1", "ec2:a=b:x"} {
		_, err := Parse([]string{"10.0.0.1:1", place}, nil, nil)
		if Check(place) == nil || err == nil || !strings.HasPrefix(err.Error(), place+": must") {
			t.Errorf("%s: %v", place, err)
		}
	}
}

// inventory has machines by their tags.
type inventory map[string][]string

func (i inventory) Tagged(_ context.Context, tags map[string]string) ([]string, error) {
	return slices.Clone(i[tags["cluster"]+"/"+tags["role"]]), nil
}

// outage is an inventory that fails while it has no machines.
type outage struct{ addrs []string }

func (o *outage) Tagged(context.Context, map[string]string) ([]string, error) {
	if o.addrs == nil {
		return nil, errors.New("a zone is down")
	}
	return slices.Clone(o.addrs), nil
}

// A place that fails keeps its last addresses, until it has new ones.
func TestFailedPlaceKeepsAddresses(t *testing.T) {
	ec2 := new(outage)
	p, err := Parse([]string{"a:1", "ec2:cluster=prod:1"}, nil, ec2)
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct{ addrs, want []string }{
		{[]string{"b"}, []string{"a:1", "b:1"}},
		{nil, []string{"a:1", "b:1"}},
		{[]string{"c"}, []string{"a:1", "c:1"}},
	} {
		ec2.addrs = c.addrs
		got, err := p.Addrs(t.Context())
		if (err != nil) != (c.addrs == nil) || !slices.Equal(got, c.want) {
			t.Errorf("with the machines %v: got %v, %v; want %v", c.addrs, got, err, c.want)
		}
	}
}

func TestTaggedInstances(t *testing.T) {
	p, err := Parse([]string{"ec2:cluster=prod,role=peer:9096"},
		nil, inventory{"prod/peer": {"10.0.0.7", "10.0.1.7"}})
	if err != nil {
		t.Fatal(err)
	}
	if got, err := p.Addrs(t.Context()); err != nil ||
		!slices.Equal(got, []string{"10.0.0.7:9096", "10.0.1.7:9096"}) {
		t.Errorf("got %v, %v", got, err)
	}
}
