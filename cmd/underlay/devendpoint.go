package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/underlay/underlay/cmd/underlay/balancer"
)

// devEndpoint has the addresses that pass requests on to all peers. The exported fields are its
// entry in DIR/cluster.json. An address is empty if it is not served.
type devEndpoint struct {
	API     string `json:"api,omitempty"`
	Gateway string `json:"gateway,omitempty"`
}

// endpointPorts returns the ports of the endpoint. Clients of kubo expect 5001.
func endpointPorts(base int) (api, gateway int) {
	if base == 0 {
		return 5001, 5080
	}
	return base + 50, base + 51
}

// openEndpoint serves the endpoint until stop is called. The peers must be listening, so that their
// ports take precedence. An unusable port causes only a note.
func (c *devCluster) openEndpoint() (stop func() error) {
	ctx, cancel := context.WithCancel(context.Background())
	var servers errgroup.Group
	open := func(name string, port int, portOf func(*devPeer) int) (url string) {
		l, err := listenUnlessTaken(loopback(port))
		if err != nil {
			fmt.Fprintf(c.env.stderr, "underlay: the %s has no endpoint on port %d: %v; use the "+
				"address of a peer, or choose other ports with --base-port\n", name, port, err)
			return ""
		}
		var addrs []string
		for _, p := range c.peers {
			addrs = append(addrs, loopback(portOf(p)))
		}
		servers.Go(func() error { return balancer.Serve(ctx, l, addrs) })
		return "http://" + loopback(port)
	}
	switch api, gateway := endpointPorts(c.basePort); {
	case c.noEndpoint:
	case c.tls:
		fmt.Fprintln(c.env.stderr, "underlay: there is no endpoint for all peers, because the API "+
			"uses TLS; use the address of a peer")
	default:
		c.endpoint.API = open("API", api, func(p *devPeer) int { return p.api })
		c.endpoint.Gateway = open("gateway", gateway, func(p *devPeer) int { return p.gateway })
	}
	return func() error {
		cancel()
		return servers.Wait()
	}
}

// listenUnlessTaken listens at an address that no program serves. On macOS, a listener on loopback
// would otherwise take the connections of a program that listens on all addresses.
func listenUnlessTaken(addr string) (net.Listener, error) {
	if isListening(addr) {
		return nil, errors.New("another program uses it")
	}
	return net.Listen("tcp", addr)
}

func isListening(addr string) bool {
	conn, err := net.DialTimeout("tcp", addr, time.Second)
	if err != nil {
		return false
	}
	conn.Close()
	return true
}
