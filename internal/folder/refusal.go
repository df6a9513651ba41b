package folder

import (
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"strings"

	"github.com/aws/aws-sdk-go-v2/aws/retry"
	awshttp "github.com/aws/aws-sdk-go-v2/aws/transport/http"
)

// This file interprets the errors of S3 providers. test/testkit/storetest cites their manuals.

// explain adds the cause and the remedy to an S3 error.
func (b *Bucket) explain(err error) error {
	if isFull(err) {
		return fmt.Errorf("%w in bucket %s; free space there, or raise its quota: %w", ErrFull,
			*b.name, err)
	}
	switch codeOf(err) {
	case "NoSuchKey", "NoSuchBucket":
		return notExistError{err}
	case "NotFound": // the SDK's name for any status 404 without a code
		return fmt.Errorf("%w: %w", b.oddAnswer("its status 404 has no code of S3"), err)
	case "InvalidObjectState":
		return fmt.Errorf("%w; restore the object with the provider's tools, and try again: %w",
			ErrArchived, err)
	case "ObjectLockedByBucketPolicy", "RetentionPolicyNotMet", "ObjectUnderActiveHold":
		return fmt.Errorf("%w; try again when the lock has ended: %w", ErrLocked, err)
	case "ExpiredToken", "TokenRefreshRequired":
		return fmt.Errorf("%w, because its session has expired; try again with a new session: %w",
			ErrKeyRefused, err)
	case "InvalidAccessKeyId", "SignatureDoesNotMatch", "InvalidSecurity", "Unauthorized",
		"InvalidToken", "InvalidTokenId":
		return fmt.Errorf("%w; try again with a valid key, its secret and any session token: %w",
			ErrKeyRefused, err)
	case "PermanentRedirect", "AuthorizationHeaderMalformed", "IllegalLocationConstraintException":
		return fmt.Errorf("bucket %s is not in the region %s; set its region and endpoint: %w",
			*b.name, b.s3.Load().Options().Region, err)
	case "AccessDenied", "Forbidden": // the response to HEAD has no body with a code
		if b.ownCredentials {
			return fmt.Errorf("%w; allow this to the peer's AWS role, which the stack does with "+
				"AdoptFrom, ExportTo and BackupTo, and cold.yaml for storage.cold", err)
		}
	}
	return err
}

// IsDenied reports whether a bucket knows the key, but does not allow it a request.
func IsDenied(err error) bool {
	code := codeOf(err)
	return (code == "AccessDenied" || code == "Forbidden") && !isFull(err)
}

// isFull reports whether a bucket has refused a write because it has no free space.
func isFull(err error) bool {
	switch codeOf(err) {
	case "QuotaExceeded", "StorageQuotaExceeded", "XMinioStorageFull",
		"XMinioAdminBucketQuotaExceeded":
		return true
	case "AccessDenied":
		// Foreign text of Backblaze B2: it has no code of its own for this.
		return strings.Contains(err.Error(), "storage cap exceeded")
	}
	return statusOf(err) == http.StatusInsufficientStorage
}

// isThrottled reports whether a bucket has asked to send the request again later. Any 503 counts,
// because front ends and responses to HEAD name no code.
func isThrottled(err error) bool {
	_, coded := retry.DefaultThrottleErrorCodes[codeOf(err)]
	status := statusOf(err)
	return !isFull(err) &&
		(coded || status == http.StatusTooManyRequests || status == http.StatusServiceUnavailable)
}

// responseOf returns the HTTP response in an S3 error, or an empty one.
func responseOf(err error) *http.Response {
	if refusal, ok := errors.AsType[*awshttp.ResponseError](err); ok && refusal.Response != nil &&
		refusal.Response.Response != nil {
		return refusal.Response.Response
	}
	return &http.Response{}
}

func statusOf(err error) int { return responseOf(err).StatusCode }

func headerOf(err error) http.Header { return responseOf(err).Header }

// codeOf returns S3's code for an error, or "".
func codeOf(err error) string {
	var coded interface{ ErrorCode() string }
	if errors.As(err, &coded) {
		return coded.ErrorCode()
	}
	return ""
}

// notExistError is the error for a missing object or bucket.
type notExistError struct{ error }

func (e notExistError) Unwrap() []error { return []error{e.error, fs.ErrNotExist} }
