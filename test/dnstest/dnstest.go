// Package dnstest is a DNS server on loopback for tests. It answers only from its own records.
package dnstest

import (
	"net"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/miekg/dns"
)

// Server answers over UDP and TCP until the test ends.
type Server struct {
	Addr string // host:port

	t       testing.TB
	records atomic.Pointer[[]dns.RR]
	modify  atomic.Pointer[func(reply *dns.Msg)]
}

// Start starts a server with records as in Set.
func Start(t testing.TB, records ...string) *Server {
	t.Helper()
	return StartAt(t, "127.0.0.1:0", records...)
}

// StartAt is Start with an address, whose port must be free or 0.
func StartAt(t testing.TB, addr string, records ...string) *Server {
	t.Helper()
	for {
		tcp, err := net.Listen("tcp", addr)
		if err != nil {
			t.Fatal(err)
		}
		udp, err := net.ListenPacket("udp", tcp.Addr().String())
		if err != nil { // the port is free only for TCP
			_ = tcp.Close()
			continue
		}
		s := &Server{Addr: tcp.Addr().String(), t: t}
		s.Set(records...)
		for _, server := range []*dns.Server{{Listener: tcp}, {PacketConn: udp}} {
			started := make(chan struct{})
			server.Handler, server.NotifyStartedFunc = s, func() { close(started) }
			go func() { _ = server.ActivateAndServe() }()
			<-started
			t.Cleanup(func() { _ = server.Shutdown() })
		}
		return s
	}
}

// Set replaces all records by lines of a zone file, such as "www.example.org A 127.0.0.1".
func (s *Server) Set(lines ...string) {
	s.t.Helper()
	records := make([]dns.RR, len(lines))
	for i, line := range lines {
		var err error
		if records[i], err = dns.NewRR(line); err != nil {
			s.t.Fatal(err)
		}
	}
	s.records.Store(&records)
}

// ModifyReplies makes the server pass each reply to a function before it is sent.
func (s *Server) ModifyReplies(change func(reply *dns.Msg)) { s.modify.Store(&change) }

// ServeDNS implements dns.Handler.
func (s *Server) ServeDNS(w dns.ResponseWriter, query *dns.Msg) {
	reply := new(dns.Msg).SetReply(query)
	reply.Authoritative, reply.RecursionAvailable = true, true
	reply.Answer = s.find(query.Question[0].Name, query.Question[0].Qtype)
	if change := s.modify.Load(); change != nil {
		(*change)(reply)
	}
	_ = w.WriteMsg(reply) // the client times out
}

func (s *Server) find(name string, kind uint16) (found []dns.RR) {
	for _, r := range *s.records.Load() {
		switch alias, isAlias := r.(*dns.CNAME); {
		case !strings.EqualFold(r.Header().Name, name):
		case isAlias:
			return append([]dns.RR{dns.Copy(r)}, s.find(alias.Target, kind)...)
		case r.Header().Rrtype == kind:
			found = append(found, dns.Copy(r))
		}
	}
	return found
}
