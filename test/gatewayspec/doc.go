// Package gatewayspec has the requirements of the IPFS gateway specifications as a table. Each
// [Rule] is a request and the expected response. Tests run the rules against a handler in their own
// process, and against a cluster behind a balancer.
//
// A test calls [New] for the content of the rules, and stores it in the gateway under test. The
// gateway must serve the hosts PathHost, SubdomainHost and TrustlessHost, and know the names of
// [Fixture.DNSLinks]. Then [Run] sends all requests.
//
// Each specification has its own file: path, subdomain, DNSLink and trustless gateways, and web
// redirects files. Conditional requests and ranges follow HTTP.
package gatewayspec
