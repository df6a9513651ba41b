// Package restdiff compares the cluster REST API with that of IPFS Cluster. It makes the same
// requests to three peers of ipfs-cluster-service with raft, built from the embedded version, and
// to three of our peers, and compares status, headers, trailers, bodies and effects. The requests
// come from plain HTTP, from every method of IPFS Cluster's Go client, and from every command of
// ipfs-cluster-ctl. The package has tests only.
//
// A case ([testCase]) is data: a name and steps. Each step has the values to capture from its
// response and the parts that may vary. Each family has its own table of cases.
//
// differences_test.go lists all remaining differences with their reasons; an entry that no longer
// applies fails the test. So does a route, parameter, method or command without a case
// (coverage_test.go).
package restdiff
