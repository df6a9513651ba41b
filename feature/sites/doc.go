// Package sites keeps the names under which people share files and folders. A name leads to its
// current version, keeps earlier ones, and has any number of addresses.
//
// A version is one CID that a name has shown, or a preview with its own address. A name is
// up unless it was taken down or removed. A plain name comes from `ipfs name publish`, and pins
// nothing. An editor is another account that may add versions.
//
// Promise: each change is atomic across the cluster. It sets the versions, their pins, the
// addresses and the IPNS record together or not at all. A publisher cannot replace a current
// version without having seen it. The kept versions are pinned for the account that owns the name.
//
// Not promised: that other networks forget content that was taken down.
//
// Start reading at [Sites.Change], then apply.go and commit.go. public.go converts the stored
// records to the types of the API. Package ipns resolves the addresses.
package sites
