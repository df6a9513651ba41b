package storetest

import "net/http"

// Refusal is an error response of S3.
type Refusal struct {
	Status        int
	Code, Message string
}

// TooManyRequests returns the status 429 as a front end sends it.
func TooManyRequests() Refusal {
	return Refusal{http.StatusTooManyRequests, "TooManyRequests", "too many requests"}
}

// SlowDown returns S3's own request to slow down.
func SlowDown() Refusal {
	return Refusal{http.StatusServiceUnavailable, "SlowDown", "reduce the rate of requests"}
}

// Checksums says how a provider treats the headers x-amz-checksum-*. All check Content-MD5.
type Checksums int

// The ways to treat those headers.
const (
	Verified Checksums = iota
	Ignored
	Refused // with Provider.Unsupported
)

// Provider lists the quirks of a provider. The zero value of a field is that of AWS. Where a
// provider has improved over the years, its row has the worse behavior.
type Provider struct {
	Name string
	// Class is the storage class of new objects. They need no restore from an archive.
	Class string
	// Region is the only region that a signature may name; empty: any.
	Region string

	Checksums   Checksums
	Unsupported Refusal
	// NeedsChecksum refuses uploads that have no verified checksum.
	NeedsChecksum bool
	// EqualParts requires one size for all parts of an upload except the last.
	EqualParts bool
	// RewritesEncoding changes Accept-Encoding before the signature is checked.
	RewritesEncoding bool
	// RefusesOperationName refuses the parameter x-id, which AWS's SDK adds to its URLs.
	RefusesOperationName bool
	// KeepsVersions keeps deleted and replaced objects, so they still take space.
	KeepsVersions bool
	// OwnLifecycle shows rules in Google's form, and announces an expiry in x-goog-expiration.
	OwnLifecycle bool
	// AnnouncesWrongRule sends x-amz-expiration for a rule about old versions, and for no other.
	AnnouncesWrongRule bool

	// The refusals of too many requests, of a write without space, and of an unknown key.
	Busy, Full, UnknownKey Refusal
	// Locks has a refusal for each kind of lock that forbids deletions and overwrites. See
	// [Store.Lock]. Object Lock allows both, and keeps the version.
	Locks []Refusal
}

// Providers returns all rows.
func Providers() []Provider {
	return []Provider{AWS(), LockedAWS(), Google(), R2(), B2(), Ceph(), MinIO()}
}

// AWS follows "Error responses" in Amazon's S3 API Reference. A plain bucket is never full, so the
// row has the code of a bucket on FSx.
func AWS() Provider {
	return Provider{Name: "AWS", Class: "STANDARD", Busy: SlowDown(),
		Full:       Refusal{http.StatusInsufficientStorage, "InsufficientCapacity", "no capacity"},
		UnknownKey: Refusal{http.StatusForbidden, "InvalidAccessKeyId", "no such key"}}
}

// LockedAWS is a bucket with Object Lock. It has versions, and requires a checksum ("Object Lock
// considerations" in the S3 User Guide). Its class is the archive that needs no thaw.
func LockedAWS() Provider {
	p := AWS()
	p.Name, p.Class = "AWS with Object Lock", "GLACIER_IR"
	p.NeedsChecksum, p.KeepsVersions = true, true
	return p
}

// Google is the XML API of Cloud Storage. Its front end appends to Accept-Encoding (issue 1816 of
// aws-sdk-go-v2), and rclone omits x-id for it (its issue 8373). "Data validation" names only MD5
// and x-goog-hash. By "Storage classes" even ARCHIVE is readable at once, and by "Request rate and
// access distribution guidelines" a client must expect 429. Retention policies and holds have codes
// of their own.
func Google() Provider {
	p := AWS()
	p.Name, p.Class = "Google Cloud Storage", "ARCHIVE"
	p.Checksums, p.Busy = Ignored, TooManyRequests()
	p.RewritesEncoding, p.RefusesOperationName, p.OwnLifecycle = true, true, true
	p.Locks = []Refusal{{http.StatusForbidden, "RetentionPolicyNotMet", "the object is too young"},
		{http.StatusForbidden, "ObjectUnderActiveHold", "the object is held"}}
	return p
}

// R2 follows Cloudflare's pages "Error codes" and "Multipart upload". It has refused CRC32 (pull
// request 19236 of cloudflare-docs). Its users report the status 409 for a bucket lock.
func R2() Provider {
	p := AWS()
	p.Name, p.EqualParts, p.Checksums, p.Busy = "Cloudflare R2", true, Refused, TooManyRequests()
	p.Unsupported = Refusal{http.StatusNotImplemented, "NotImplemented", "no x-amz-checksum-crc32"}
	p.UnknownKey = Refusal{http.StatusUnauthorized, "Unauthorized", "Unauthorized"}
	p.Locks = []Refusal{{http.StatusConflict, "ObjectLockedByBucketPolicy", "the object is locked"}}
	return p
}

// B2 follows Backblaze's pages "S3-Compatible API", which has listed the checksum headers as
// unsupported, and "File Versions". Only the message tells a reached cap from a missing permission,
// as the logs of its users show.
func B2() Provider {
	p := AWS()
	p.Name, p.KeepsVersions, p.Checksums = "Backblaze B2", true, Refused
	p.Unsupported = Refusal{http.StatusBadRequest, "InvalidArgument",
		"Unsupported header 'x-amz-checksum-crc32'"}
	p.Full = Refusal{http.StatusForbidden, "AccessDenied",
		"Cannot upload files, storage cap exceeded."}
	return p
}

// Ceph is the gateway of Ceph, which hosters such as Hetzner and DigitalOcean run. Its codes are in
// rgw_common.cc, and may come without a message. Older releases do not know the checksum headers.
// A front end may rewrite Accept-Encoding (issue 8206 of rclone). Before pull request 69642, a
// bucket with versions announces the wrong rule.
func Ceph() Provider {
	p := AWS()
	p.Name, p.Checksums, p.RewritesEncoding = "Ceph", Ignored, true
	p.AnnouncesWrongRule = true
	p.Full = Refusal{http.StatusForbidden, "QuotaExceeded", ""}
	return p
}

// MinIO has a bucket quota. Its codes are in cmd/api-errors.go.
func MinIO() Provider {
	p := AWS()
	p.Name = "MinIO with a quota"
	p.Busy = Refusal{http.StatusServiceUnavailable, "SlowDownWrite", "reduce the rate of requests"}
	p.Full = Refusal{http.StatusBadRequest, "XMinioAdminBucketQuotaExceeded", "Bucket quota exceeded"}
	return p
}
