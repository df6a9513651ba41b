package s3

import (
	"encoding/xml"
	"errors"
	"net/http"
	"slices"
	"strings"

	"github.com/aws/aws-sdk-go-v2/service/s3/types"
	"github.com/versity/versitygw/s3err"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/feature/s3/buckets"
)

// bypassHeader asks to delete a version under governance retention, or to shorten that.
const bypassHeader = "x-amz-bypass-governance-retention"

// checkObjectsOnly applies the limits of a key for objects only. It lists the allowed changes, so
// that an operation of a later versitygw is refused.
func (c *call) checkObjectsOnly(bucket string) error {
	if c.r.Method == http.MethodGet || c.r.Method == http.MethodHead {
		return nil
	}
	if c.fiberCtx == nil { // a refused request only looks for its CORS rules
		return errLimit("The operation is not known yet.")
	}
	if strings.EqualFold(c.fiberCtx.Get(bypassHeader), "true") {
		return errLimit("This key may not bypass a retention.")
	}
	switch c.operation() {
	case "PUT object", "POST bucket", // the latter is a form
		"POST object?uploads", "PUT object?uploadId", "POST object?uploadId", "DELETE object?uploadId",
		"PUT object?tagging", "DELETE object?tagging",
		"PUT object?retention": // without the bypass, versitygw only extends it
		return nil
	case "PUT object?legal-hold":
		var hold types.ObjectLockLegalHold
		err := xml.Unmarshal(c.fiberCtx.BodyRaw(), &hold)
		if err != nil || hold.Status != types.ObjectLockLegalHoldStatusOn {
			return errLimit("This key may only turn a legal hold on.")
		}
		return nil
	case "DELETE object", "POST bucket?delete":
		if c.key.NoDelete {
			return errLimit("This key may not delete objects.")
		}
		return nil
	case "PUT bucket": // rclone creates its bucket before an upload, and accepts only this refusal
		b, err := c.o.Buckets.Bucket(consensus.WithStale(c.ctx), bucket)
		if err == nil && b.Account == c.key.Owner.Name {
			return s3err.GetBucketErr(s3err.ErrBucketAlreadyOwnedByYou, bucket)
		}
	}
	return errLimit("This key is only for objects. It may not create, change or delete buckets.")
}

// isClosed reports whether a bucket has a user's private files, and the request's key does not name
// it. No scope or policy lifts that limit.
func (c *call) isClosed(b *buckets.Bucket) bool {
	return c.key.ID != "" && c.key.Bucket != b.Name && b.IsPersonal()
}

// checkNewName refuses to create a bucket that would be closed to the request's own key.
func (c *call) checkNewName(name string) error {
	if c.key.Bucket == name || !strings.HasPrefix(name, buckets.PersonalPrefix) {
		return nil
	}
	_, err := c.o.Buckets.Bucket(c.ctx, name)
	if errors.Is(err, buckets.ErrNoBucket) {
		return errPersonal(name)
	}
	return err
}

func errPersonal(bucket string) error {
	return errLimit("Buckets named " + buckets.PersonalPrefix + "... are for the private files of " +
		"the console. Only a key from \"underlay s3 key create --bucket " + bucket + "\" may use it.")
}

func errLimit(text string) error {
	return refusal(http.StatusForbidden, "AccessDenied", "%s", text)
}

// operation returns the request in the form "PUT object?tagging", with all parameters that might
// select an operation. versitygw's route decides between bucket and object, so that the two
// cannot read an odd path differently.
func (c *call) operation() string {
	operation := c.r.Method + " bucket"
	if c.fiberCtx.Route().Path == "/:bucket/*" {
		operation = c.r.Method + " object"
	}
	for parameter := range c.fast.QueryArgs().All() {
		name := string(parameter)
		isArgument := slices.Contains([]string{"partNumber", "versionId"}, name) ||
			strings.HasPrefix(strings.ToLower(name), "x-") // a signature, or a header in a link
		if !isArgument {
			operation += "?" + name
		}
	}
	return operation
}
