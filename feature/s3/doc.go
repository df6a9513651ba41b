// Package s3 serves the S3 API over package buckets. The library versitygw parses requests, checks
// signatures and policies, and calls the methods of store.
//
// Promise: a request sees every change that was acknowledged before it, through any peer. It
// queries the leader once. An upload that is cut off or fails its checksum changes nothing.
//
// Not promised: keys of KMS, replication rules, and the rest that docs/reference/s3.md lists.
//
// Start reading at handler.go, then call.go. amend.go adds the responses missing from the library,
// and authorize.go the checks.
package s3
