// Package apidiff compares the responses that two programs give to the same requests, field by
// field. test/rpcdiff uses it to compare our API with kubo's, and test/restdiff with that of IPFS
// Cluster.
//
// [PlayAll] plays a case on all targets and returns an [Response] for each of its steps, with named
// fields. [Compare] returns the fields that differ, also inside JSON bodies. [Report] checks them
// against the suite's table of known [Difference]s. It fails the test for each unknown difference,
// and for each entry of the table that no longer applies.
package apidiff
