package api

// ParamCIDProfile is the parameter of POST /add that names a profile of IPIP-499. The profile fixes
// all options that decide the CIDs.
const ParamCIDProfile = "cid-profile"

// The values of [ParamCIDProfile].
const (
	CIDProfile2015 = "unixfs-v0-2015"
	CIDProfile2025 = "unixfs-v1-2025"
)

// FormatProfile is a value of the parameter format of POST /add. It means unixfs, and requires
// [ParamCIDProfile].
const FormatProfile = "unixfs-profile"
