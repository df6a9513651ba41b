// Package buckets keeps buckets of objects in the replicated state. An object is a record, and its
// content is a UnixFS file that the bucket claims.
//
// Promise: a write commits the record, the claim on the new content and the release of the old in
// one step. It returns when as many peers hold the content as for a pin. Files have the CIDs of
// `ipfs add --cid-version=1`, unless they are private: those are encrypted before they are stored.
//
// Not promised: that a listing is a snapshot, or that the caller may use a bucket. Package s3
// authorizes its clients, and [Store.OwnBucket] with [Bucket.Permission] all others.
//
// Start reading at [Bucket.Put]. docs/design/s3.md has the layout of the records.
package buckets
