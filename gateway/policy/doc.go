// Package policy keeps a gateway from serving denied content.
//
// Denylists in the compact format (IPIP-383) define the denied content: files in a directory, lists
// that are fetched from URLs, and the cluster's own entries. A rule names a CID, a path, a name, or
// the hash of one of them.
//
// As soon as a rule is in force, no request gets the denied content, in any format or by any route:
// by its path, through a name, as a child of other content, or as a block of a CAR or TAR. A
// response in progress stops before the first denied block. A broken or incomplete list never
// replaces a good one. Once read, a list survives restarts, even if it is unreadable by then.
//
// Denied blocks are not deleted. They can be read through the private API, and the members exchange
// them. Bitswap asks [Policy.Block] for other nodes. A rule for a path denies this path, not the
// same content elsewhere: for that, deny its CID.
//
// A list takes little more memory than its text. Double hashes are kept as 32 bytes each. Rules for
// CIDs, names and paths stay as text with an index, and are parsed when a request may match them.
// nopfs reads only the few others, because it needs a kilobyte for each.
//
// Start reading at policy.go, then rules.go and list.go.
package policy
