// Package week runs a week in the life of a cluster in minutes: all features at once, on shared
// content, against a model, while faults strike real peers.
//
// Each worker has two accounts of its own, so its part of the model is exact. All workers draw from
// one pool of content, so claims of different accounts and features meet on the same CIDs.
//
// The test checks that:
//
//   - an acknowledged change shows at once through any peer, and a refused one does not;
//   - a change with an unknown outcome happens wholly or not at all;
//   - acknowledged content reads back, and gets all its copies again after a fault;
//   - after the loss of a disk or its packs, the last acknowledged version or a later one reads
//     back, and a peer reports no copy that it does not have;
//   - each account's lists, claims and usage equal the model, and all peers give the same lists;
//   - nothing is left after everything has been removed and collected;
//   - pins that share blocks then drain within the necessary bytes, and peers report their fill.
//
// The seed fixes the choices of each worker and the faults, but not their interleaving. No check
// depends on the speed of the machine, apart from one generous limit on every wait.
//
// Start reading at features_test.go, which lists the features. week_test.go has the shapes of the
// clusters, change_test.go the rules for outcomes, faults_test.go and disks_test.go the faults.
package week
