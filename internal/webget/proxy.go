package webget

import (
	"bufio"
	"cmp"
	"context"
	"crypto/tls"
	"encoding/base64"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"time"

	"github.com/underlay/underlay/internal/reach"
)

// This file applies a rule to connections through a proxy. A proxy must never get a name, because
// it might resolve that to an address that the rule forbids. The client resolves the name itself,
// and asks for a tunnel to an allowed address. The proxy's own address is the operator's choice.

// proxyFunc returns the proxy for a URL, or nil.
type proxyFunc func(*url.URL) (*url.URL, error)

// tunnelTransport passes the proxy of each request to the dialer, and hides it from the transport.
type tunnelTransport struct {
	*http.Transport
	proxyFor proxyFunc
}

type proxyKey struct{}

func (t tunnelTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	proxy, err := t.proxyFor(r.URL)
	if err != nil {
		if r.Body != nil {
			_ = r.Body.Close() // the first error matters more
		}
		return nil, err
	}
	return t.Transport.RoundTrip(r.WithContext(context.WithValue(r.Context(), proxyKey{}, proxy)))
}

// dialAllowed connects to an address if the rule allows it, through the proxy of ctx if it has one.
func dialAllowed(ctx context.Context, rule reach.Rule, network, addr string) (net.Conn, error) {
	proxy, _ := ctx.Value(proxyKey{}).(*url.URL)
	if proxy == nil {
		dialer := &net.Dialer{Timeout: connectTimeout, Control: rule.Control}
		return dialer.DialContext(ctx, network, addr)
	}
	host, port, err := net.SplitHostPort(addr)
	if err != nil {
		return nil, err
	}
	ips, err := net.DefaultResolver.LookupNetIP(ctx, "ip", host)
	if err != nil {
		return nil, fmt.Errorf("the peer must resolve a client's address itself, even with a proxy: %w",
			err)
	}
	var first error
	for _, ip := range ips {
		target := net.JoinHostPort(ip.Unmap().String(), port)
		var conn net.Conn
		if err = rule.Control(network, target, nil); err == nil {
			conn, err = tunnel(ctx, proxy, target)
		}
		if err == nil {
			return conn, nil
		}
		first = cmp.Or(first, err)
	}
	return nil, first
}

// tunnel returns a connection to an IP address and port through a proxy.
func tunnel(ctx context.Context, proxy *url.URL, target string) (conn net.Conn, err error) {
	dialer := &net.Dialer{Timeout: connectTimeout}
	at := func(usual string) string {
		return net.JoinHostPort(proxy.Hostname(), cmp.Or(proxy.Port(), usual))
	}
	switch proxy.Scheme {
	case "http":
		conn, err = dialer.DialContext(ctx, "tcp", at("80"))
	case "https":
		conn, err = (&tls.Dialer{NetDialer: dialer}).DialContext(ctx, "tcp", at("443"))
	default:
		err = fmt.Errorf("a client's address needs a proxy with http or https, not %s", proxy.Scheme)
	}
	if err == nil {
		if err = connect(conn, proxy.User, target); err == nil {
			return conn, nil
		}
		_ = conn.Close() // the first error matters more
	}
	return nil, fmt.Errorf("connect to %s through the proxy %s: %w", target, proxy.Host, err)
}

// connect asks a proxy for a tunnel.
func connect(conn net.Conn, user *url.Userinfo, target string) error {
	request := &http.Request{Method: http.MethodConnect, URL: &url.URL{Opaque: target}, Host: target,
		Header: make(http.Header)}
	if user != nil {
		password, _ := user.Password()
		request.Header.Set("Proxy-Authorization",
			"Basic "+base64.StdEncoding.EncodeToString([]byte(user.Username()+":"+password)))
	}
	if err := conn.SetDeadline(time.Now().Add(connectTimeout)); err != nil {
		return err
	}
	if err := request.Write(conn); err != nil {
		return err
	}
	// The buffer swallows nothing, because the client speaks first in a tunnel.
	response, err := http.ReadResponse(bufio.NewReader(conn), request)
	if err == nil && response.StatusCode != http.StatusOK {
		err = fmt.Errorf("it answers %s; allow CONNECT to this address there, or list the host in "+
			"NO_PROXY", response.Status)
	}
	return err
}
