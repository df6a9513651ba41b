// Package buckets keeps buckets of objects in the replicated state. An object is a record, and its
// content is a UnixFS file that the bucket claims.
//
// Its nouns:
//
//   - The head of an object's key is its latest version, which may be a delete marker.
//   - A bucket's kind is private or on IPFS. A pass is one round of the leader over all keys, which
//     rewrites the versions of the other kind. A replacement is their rewritten content.
//   - A note is an empty record that tells the leader of pending work for a bucket.
//     A rewrite note asks for a pass. To renew a note is to write it again, with a new revision.
//   - A use is one reference from a record to content. The bucket's claim counts the uses. To
//     release content is to remove one use.
//   - A store step (pins.Store) is a callback that stores the blocks for a commit.
//   - A leaf is a block with the bytes of a file. A part is one piece of a multipart upload.
//   - A link is a record that leads to the rest of a long key. A stem is the part before it.
//   - A bucket's website is a published name (package sites) that shows the objects as a UnixFS
//     folder. A build is the folder that the leader last built for it.
//   - A document is a setting that only package s3 interprets, such as the policy. The error
//     document is unrelated: it is the object that a website shows for missing paths.
//   - In a restore, "saved" means in the backup, and "current" means in the cluster.
//   - A version is locked while S3's object lock, by retention or legal hold, forbids its deletion.
//
// Promise: a write commits the record, the claim on the new content and the release of the old in
// one step. It returns when as many peers hold the content as for a pin. Files have the CIDs of
// `ipfs add --cid-version=1`, unless they are private: those are encrypted before they are stored.
//
// Not promised: that a listing is a snapshot, or that the caller may use a bucket. Package s3
// authorizes its clients, and [Store.OwnBucket] with [Bucket.Permission] all others.
//
// Start reading at [Bucket.Put]. feature/s3/DESIGN.md has the layout of the records.
package buckets
