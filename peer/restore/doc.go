// Package restore brings the state in a backup back into a cluster, completely or in part.
//
// A space is a family of replicated values with a common key prefix. A rule provider, usually a
// feature, owns some spaces and has the rules for restoring them. A part is one item, such as a
// bucket, that is restored alone. A plan lists the effects of a restore for a dry run. A checkpoint
// is the record of a restore that has not ended.
//
// "The file" is the backup file, which has the values and then the pins. A saved value or pin is
// the backup's, and a current one is the cluster's. The merge walks both in key order and commits
// the differences. Here a resource is a record that can own claims, such as a bucket or a name.
// A trial is a cluster that must not harm the one whose backup it has restored, see package trial.
// Force is the request's permission to replace existing pins and values.
//
// Promise: a restore makes all checks before its first change. It reverts no lock, denial,
// revocation or sequence number that the cluster knows. After an error it may be repeated. Its
// memory does not grow with the number of pins or objects, because it merges sorted streams. It
// grows by a key for each object whose locked versions it must move, or that a client overwrites
// meanwhile. An unreadable record is reported, and keeps the claims of its owner as they are.
//
// Not promised: that it is atomic, or that the peers have the blocks when it returns. Changes that
// clients make meanwhile may stay.
//
// Start reading at [RuleProvider], the contract with the owners of values, and then at [Run].
package restore
