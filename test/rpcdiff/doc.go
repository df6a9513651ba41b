// Package rpcdiff compares the RPC API with that of a plain kubo daemon. It sends the same requests
// to kubo, built from the embedded version, and to clusters of our peers, and compares status,
// headers, trailers, bodies and effects. It has tests only; `make test-rpc` runs them. The
// comparison itself is in test/apidiff.
//
// A case ([testCase]) is data: a name and steps. A step is a request, with the values to capture
// from its response and the parts that may vary. Each family of commands has its own table of
// cases.
//
// differences_test.go lists all remaining differences with their reasons; an entry that no longer
// applies fails the test. So does a command without a case, and an unused option of the commands
// that a cluster changes (coverage_test.go).
//
// CONTRIBUTING.md explains how to add a case.
package rpcdiff
