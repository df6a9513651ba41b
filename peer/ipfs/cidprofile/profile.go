// Package cidprofile builds files and folders by the profiles of IPIP-499.
//
// Promise: content gets the CIDs that `ipfs add` gives it on a kubo with the same profile. No
// setting changes them.
//
// The adder of IPFS Cluster builds the uploads that name no profile. It cannot follow one, because
// its files always have 174 links in a node.
//
// Start with [Named], and then call [Importer.Add].
package cidprofile

import (
	"fmt"
	"net/url"
	"strconv"
	"strings"

	uio "github.com/ipfs/boxo/ipld/unixfs/io"

	"github.com/underlay/underlay/api"
)

// Profile is a set of rules that decides the CIDs of content.
type Profile struct {
	name  string
	rules uio.UnixFSProfile
}

// Named returns a profile by its name, or by kubo's alias of that name.
func Named(name string) (*Profile, error) {
	switch name {
	case api.CIDProfile2015, "legacy-cid-v0":
		return &Profile{name, uio.UnixFS_v0_2015}, nil
	case api.CIDProfile2025:
		return &Profile{name, uio.UnixFS_v1_2025}, nil
	}
	return nil, fmt.Errorf("%q is not a known CID profile; use %s or %s", name, api.CIDProfile2025,
		api.CIDProfile2015)
}

// Apply returns the profile that the options of POST /add name, or nil. It changes the options to
// those of that profile, and fails if one of them contradicts it.
func Apply(options url.Values) (*Profile, error) {
	format := options.Get("format")
	if !options.Has(api.ParamCIDProfile) {
		if format == api.FormatProfile {
			return nil, fmt.Errorf("format=%s needs %s", format, api.ParamCIDProfile)
		}
		return nil, nil
	}
	p, err := Named(options.Get(api.ParamCIDProfile))
	if err != nil {
		return nil, err
	}
	if format == api.FormatProfile {
		options.Del("format")
	}
	for _, fixed := range [][2]string{
		{"format", "unixfs"}, {"layout", "balanced"}, {"hash", "sha2-256"},
		{"cid-version", strconv.Itoa(p.rules.CIDVersion)},
		{"raw-leaves", strconv.FormatBool(p.rules.RawLeaves)},
		{"chunker", fmt.Sprint("size-", p.rules.ChunkSize)},
	} {
		name, want := fixed[0], fixed[1]
		if got := options.Get(name); got != "" && !agrees(got, want) {
			return nil, fmt.Errorf("%s=%s contradicts the CID profile %s, which has %[1]s=%[4]s; leave "+
				"one of them out", name, got, p.name, want)
		}
		options.Set(name, want)
	}
	return p, nil
}

// agrees reports whether the value of an option is a spelling of the wanted one.
func agrees(got, want string) bool {
	on, err := strconv.ParseBool(got)
	return strings.EqualFold(got, want) || err == nil && strconv.FormatBool(on) == want
}
