package config

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"
)

// balancerTimeout is the usual timeout of load balancers. They then answer 504 without a reason.
const balancerTimeout = time.Minute

// gatewayLimits has the settings for trusted balancers and for limits of the gateway.
func gatewayLimits() []row {
	return []row{
		{"gateway.trusted_proxies", "", "Addresses and prefixes of load balancers whose headers name " +
			"the client, such as 10.0.0.0/16; empty: none."},
		{"gateway.trusted_headers", "X-Forwarded-For,X-Forwarded-Host,X-Forwarded-Proto",
			"Headers that these balancers set themselves, of the three here and Forwarded. Clients can " +
				"write headers that a balancer only passes on. See docs/reference/limits.md."},
		{"gateway.unlimited_clients", "127.0.0.0/8,::1,10.0.0.0/8,172.16.0.0/12,192.168.0.0/16,fc00::/7",
			"Addresses and prefixes without the limits client_rate, client_requests and client_connections."},
		{"gateway.client_rate", "100", "Maximum average requests a second of one client; an IPv6 client " +
			"is a /64; 0: no limit."},
		{"gateway.client_burst", "500", "Maximum requests that one client may send at once."},
		{"gateway.client_requests", "256", "Maximum running requests of one client; 0: no limit."},
		{"gateway.client_connections", "256", "Maximum connections of one client; 0: no limit."},
		{"gateway.max_connections", "8192", "Maximum connections of all clients; 0: no limit. At the " +
			"limit, the connection that has been idle longest is closed."},
		{"gateway.max_concurrent_requests", "1024", "Maximum requests that wait for content or send it. " +
			"At the limit, the one without progress for longest is ended; 0: " +
			"ipfs.Gateway.MaxConcurrentRequests."},
		{"gateway.retrieval_timeout", "30s", "Time that a request waits for the first byte, and for " +
			"more content to send; below 1m0s, the timeout of load balancers."},
		{"gateway.max_request_duration", "6h0m0s", "Maximum time for a whole answer."},
		{"gateway.min_send_rate", "4096", "Minimum average rate at which a client must read, in bytes a " +
			"second; 0: no limit."},
		{"gateway.max_read_pause", "1m0s", "Maximum time for which a client may stop reading."},
		{"gateway.max_path_length", "8192", "Maximum length of a request's address, in bytes."},
		{"gateway.max_path_depth", "256", "Maximum number of parts in a request's path."},
		{"gateway.max_header_bytes", "16384", "Maximum size of a request's header, in bytes."},
		{"gateway.max_file_size", "0", "Maximum size of a file or directory, in bytes; 0: no limit."},
		{"gateway.max_response_size", "0", "Maximum size of content in any format, in bytes; 0: no " +
			"limit."},
		{"gateway.max_range_file_size", "0", "Maximum size of a file for range requests, in bytes; 0: " +
			"ipfs.Gateway.MaxRangeRequestFileSize."},
		{"gateway.max_directory_entries", "10000", "Maximum entries in the listing of a directory."},
	}
}

func (g Gateway) checkLimits(fs *faults) {
	checkLeast(fs, "gateway.client_rate", g.ClientRate, 0)
	checkLeast(fs, "gateway.client_burst", g.ClientBurst, 1)
	checkLeast(fs, "gateway.client_requests", g.ClientRequests, 0)
	checkLeast(fs, "gateway.client_connections", g.ClientConnections, 0)
	checkLeast(fs, "gateway.max_connections", g.MaxConnections, 0)
	checkLeast(fs, "gateway.max_concurrent_requests", g.MaxConcurrentRequests, 0)
	checkLeast(fs, "gateway.min_send_rate", g.MinSendRate, 0)
	checkLeast(fs, "gateway.max_path_length", g.MaxPathLength, 128)
	checkLeast(fs, "gateway.max_path_depth", g.MaxPathDepth, 2)
	checkLeast(fs, "gateway.max_header_bytes", g.MaxHeaderBytes, 1024)
	checkLeast(fs, "gateway.max_file_size", g.MaxFileSize, 0)
	checkLeast(fs, "gateway.max_response_size", g.MaxResponseSize, 0)
	checkLeast(fs, "gateway.max_range_file_size", g.MaxRangeFileSize, 0)
	checkLeast(fs, "gateway.max_directory_entries", g.MaxDirectoryEntries, 1)
	checkPositive(fs, "gateway.retrieval_timeout", g.RetrievalTimeout)
	checkPositive(fs, "gateway.max_request_duration", g.MaxRequestDuration)
	checkPositive(fs, "gateway.max_read_pause", g.MaxReadPause)
	if g.RetrievalTimeout >= balancerTimeout {
		fs.add("gateway.retrieval_timeout", "must be below %s, the timeout of load balancers, is %s",
			balancerTimeout, g.RetrievalTimeout)
	}
	checkPrefixes(fs, "gateway.trusted_proxies", g.TrustedProxies)
	checkPrefixes(fs, "gateway.unlimited_clients", g.UnlimitedClients)
	for i, name := range g.TrustedHeaders {
		checkHeader(fs, fmt.Sprintf("gateway.trusted_headers[%d]", i), name)
	}
}

func checkHeader(fs *faults, path, name string) {
	known := []string{"X-Forwarded-For", "X-Forwarded-Host", "X-Forwarded-Proto", "Forwarded"}
	if !slices.ContainsFunc(known, func(k string) bool { return strings.EqualFold(name, k) }) {
		fs.add(path, "must be %s", choices(known))
	}
}

func checkPrefixes(fs *faults, path string, list []string) {
	for i, text := range list {
		if _, err := parsePrefix(text); err != nil {
			fs.add(fmt.Sprintf("%s[%d]", path, i), "must be an address or a prefix, for example 10.0.0.0/16")
		}
	}
}

// Prefixes parses a list of addresses and prefixes that has been validated.
func Prefixes(list []string) []netip.Prefix {
	found := make([]netip.Prefix, 0, len(list))
	for _, text := range list {
		if p, err := parsePrefix(text); err == nil {
			found = append(found, p)
		}
	}
	return found
}

// parsePrefix parses a prefix, or an address as the prefix of that address alone.
func parsePrefix(text string) (netip.Prefix, error) {
	if strings.Contains(text, "/") {
		return netip.ParsePrefix(text)
	}
	addr, err := netip.ParseAddr(text)
	if err != nil {
		return netip.Prefix{}, err
	}
	return addr.Unmap().Prefix(addr.Unmap().BitLen())
}
