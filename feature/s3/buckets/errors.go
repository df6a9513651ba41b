package buckets

import "net/http"

// Error is the reason why a request was refused. Nothing was changed.
type Error string

// The reasons for refusing a request.
const (
	ErrNoBucket  Error = "there is no such bucket"
	ErrNoKey     Error = "there is no such object"
	ErrNoVersion Error = "there is no such version"
	ErrNoUpload  Error = "there is no such upload"
	ErrExists    Error = "a bucket has this name already; choose another"
	ErrNotEmpty  Error = "the bucket is not empty; delete its objects and their versions first"
	ErrLocked    Error = "the object has a legal hold; lift it first"
	ErrBadName   Error = "a bucket name needs 3 to 63 small letters, digits, single dots and hyphens"
	ErrBadKey    Error = "the key of an object must be UTF-8, and not empty"
	ErrLongKey   Error = "the key of an object must have at most 1024 bytes"
	ErrBadID     Error = "this is not the ID of a version"
	ErrBadCAR    Error = "import=car needs a CAR file with one root and all its blocks"

	ErrBadKind    Error = "a bucket is either private or on-ipfs"
	ErrPrivateCAR Error = "import=car needs a bucket on IPFS, and an upload without encryption; " +
		`"underlay s3 on-ipfs --yes BUCKET" makes all objects of a bucket public`
	ErrNeedsIPFS Error = "a website or a snapshot needs a bucket on IPFS, and this one is private; " +
		`"underlay s3 on-ipfs --yes BUCKET" makes all its objects public`
	ErrHasObjects Error = "the bucket has objects on IPFS, which the gateway would go on serving; " +
		`an administrator makes it private with "underlay s3 private BUCKET", or in the console`
	ErrOverwrite Error = "the object exists with other content, and this key has --no-delete; " +
		"choose another name, or enable versioning for the bucket"
	ErrExpiringTags Error = "these tags would make a lifecycle rule delete the object, and this " +
		"key has --no-delete; use another key"
	ErrIsWebsite Error = "the bucket is a website, which cannot have private objects; use another " +
		`bucket, or take it down with "aws s3api delete-bucket-website"`
	ErrBlocked Error = "the bucket's public access block restricts it, so it stays private; lift " +
		`that with "aws s3api delete-public-access-block"`
	ErrChanging Error = "the bucket is changing its kind; repeat this when " +
		`"underlay s3 ls" shows that it is done`
	ErrWentPrivate Error = "the bucket became private during the upload; repeat it"
)

// Error implements error.
func (e Error) Error() string { return string(e) }

// HTTPStatus returns the status of the API response.
func (e Error) HTTPStatus() int {
	switch e {
	case ErrNoBucket, ErrNoKey, ErrNoVersion, ErrNoUpload:
		return http.StatusNotFound
	case ErrExists, ErrNotEmpty, ErrLocked, ErrNeedsIPFS, ErrIsWebsite, ErrBlocked, ErrChanging,
		ErrHasObjects:
		return http.StatusConflict
	case ErrOverwrite, ErrExpiringTags:
		return http.StatusForbidden
	case ErrWentPrivate: // a 503 makes clients retry the request
		return http.StatusServiceUnavailable
	}
	return http.StatusBadRequest
}
