package s3

import (
	"errors"
	"fmt"
	"net/http"

	"github.com/versity/versitygw/s3err"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/feature/s3/buckets"
	"github.com/underlay/underlay/peer/ipfs/packs"
	"github.com/underlay/underlay/proxy/fault"
)

func refusal(status int, code, format string, args ...any) s3err.APIError {
	return s3err.APIError{HTTPStatusCode: status, Code: code,
		Description: fmt.Sprintf(format, args...)}
}

func errUnsupported(what string) s3err.APIError {
	return refusal(http.StatusNotImplemented, "NotImplemented", "%s is not supported.", what)
}

func errIncomplete(cause error) s3err.APIError {
	return refusal(http.StatusBadRequest, "IncompleteBody", "The upload was cut off: %s.", cause)
}

func errTooLarge() s3err.APIError {
	return refusal(http.StatusBadRequest, "EntityTooLarge", "The body of the request is too large.")
}

// translate converts a store error to an S3 error.
func (c *call) translate(err error, bucket string) error {
	if err == nil {
		return nil
	}
	if known, ok := errors.AsType[s3err.S3Error](err); ok {
		return known
	}
	switch kind, _ := errors.AsType[buckets.Error](err); kind {
	case buckets.ErrNoBucket:
		return s3err.GetBucketErr(s3err.ErrNoSuchBucket, bucket)
	case buckets.ErrExists:
		return s3err.GetBucketErr(s3err.ErrBucketAlreadyExists, bucket)
	case buckets.ErrNotEmpty:
		return s3err.GetBucketErr(s3err.ErrBucketNotEmpty, bucket)
	case buckets.ErrBadName:
		return s3err.GetBucketErr(s3err.ErrInvalidBucketName, bucket)
	case buckets.ErrNoKey:
		return s3err.GetAPIError(s3err.ErrNoSuchKey)
	case buckets.ErrLongKey:
		return s3err.GetAPIError(s3err.ErrKeyTooLong)
	case buckets.ErrNoVersion:
		return s3err.GetAPIError(s3err.ErrNoSuchVersion)
	case buckets.ErrBadID:
		return s3err.GetInvalidArgumentErr(s3err.InvalidArgVersionId, c.query("versionId"))
	case buckets.ErrNoUpload:
		return s3err.GetNoSuchUploadErr(c.query("uploadId"))
	case buckets.ErrLocked:
		return s3err.GetAPIError(s3err.ErrObjectLocked)
	}
	failure := byStatus(err)
	if c.cause = err; failure.HTTPStatusCode != fault.Status(err) {
		c.cause = fault.With(failure.HTTPStatusCode, err)
	}
	if fault.Status(err) == http.StatusInternalServerError && !fault.Watched(c.ctx) {
		c.o.Logger.ErrorContext(c.ctx, "an S3 request failed", "bucket", bucket, "error", err)
	}
	return failure
}

// byStatus converts an error by its HTTP status.
func byStatus(err error) s3err.APIError {
	status, code := fault.Status(err), "InvalidRequest"
	switch {
	case errors.Is(err, consensus.ErrOverBytes), errors.Is(err, consensus.ErrOverPins):
		code = "QuotaExceeded"
	case status == http.StatusInsufficientStorage:
		code = "InsufficientStorage"
	case errors.Is(err, packs.ErrCannotRead): // its cause names the operator's bucket
		code, err = "ServiceUnavailable", packs.ErrCannotRead
	case status == http.StatusServiceUnavailable, status == http.StatusGatewayTimeout:
		code = "ServiceUnavailable"
	case status == http.StatusForbidden:
		code = "AccessDenied"
	case status >= 500, status == http.StatusNotFound: // a missing block must not look like a deletion
		status, code = http.StatusInternalServerError, "InternalError"
	}
	return refusal(status, code, "%s", err)
}
