package s3

import (
	"context"
	"encoding/json"
	"encoding/xml"
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/versity/versitygw/auth"
	"github.com/versity/versitygw/backend"
	"github.com/versity/versitygw/s3api/utils"
	"github.com/versity/versitygw/s3err"
	"github.com/versity/versitygw/s3response"

	"github.com/underlay/underlay/feature/s3/buckets"
)

// parseTags reads the tags of a new object. Unlike versitygw, it accepts more than ten.
func parseTags(header string) (map[string]string, error) {
	tags, err := backend.ParseObjectTags(header)
	if !errors.Is(err, s3err.GetAPIError(s3err.ErrObjectTaggingLimited)) { // its last check
		return tags, err
	}
	tags = make(map[string]string)
	for tag := range strings.SplitSeq(header, "&") {
		one, err := backend.ParseObjectTags(tag)
		if err != nil {
			return nil, err
		}
		maps.Copy(tags, one)
	}
	return tags, nil
}

// withTagValues gives each tag of a document the element Value, which versitygw demands.
func withTagValues(document []byte) []byte {
	var tags s3response.Tagging
	_, err := utils.ParseTagging(document, utils.TagLimitBucket)
	if !errors.Is(err, s3err.GetAPIError(s3err.ErrMalformedXML)) ||
		xml.Unmarshal(document, &tags) != nil {
		return document
	}
	document, _ = xml.Marshal(tags) // strings always encode
	return document
}

// replyTags sorts the tags of the response. versitygw's order is random.
func (c *call) replyTags(tags map[string]string) map[string]string {
	var sorted s3response.Tagging
	for _, key := range slices.Sorted(maps.Keys(tags)) {
		sorted.TagSet.Tags = append(sorted.TagSet.Tags, s3response.Tag{Key: key, Value: tags[key]})
	}
	c.reply = sorted
	return tags
}

func (store) GetObjectTagging(ctx context.Context, name, key,
	version string) (map[string]string, error) {
	if err := mayUseVersion(ctx, name, key, auth.GetObjectTaggingAction); err != nil {
		return nil, err
	}
	o, err := versionWith(ctx, name, key, version, tagsOfVersion)
	if err != nil {
		return nil, err
	}
	return callOf(ctx).replyTags(o.Tags), nil
}

func (store) PutObjectTagging(ctx context.Context, name, key, version string,
	tags map[string]string) error {
	if err := mayUseVersion(ctx, name, key, auth.PutObjectTaggingAction); err != nil {
		return err
	}
	return editVersion(ctx, name, key, version, tagsOfVersion, withTags(tags))
}

func (store) DeleteObjectTagging(ctx context.Context, name, key, version string) error {
	if err := mayUseVersion(ctx, name, key, auth.DeleteObjectTaggingAction); err != nil {
		return err
	}
	return editVersion(ctx, name, key, version, tagsOfVersion, withTags(nil))
}

func withTags(tags map[string]string) func(*buckets.Object) error {
	return func(o *buckets.Object) error {
		o.Tags = tags
		return nil
	}
}

func encodeTags(tags map[string]string) string {
	if tags == nil {
		return ""
	}
	document, _ := json.Marshal(tags) // strings always encode
	return string(document)
}

func (store) PutBucketTagging(ctx context.Context, name string, tags map[string]string) error {
	return putDocument(ctx, name, docTags, encodeTags(tags))
}

func (store) GetBucketTagging(ctx context.Context, name string) (
	tags map[string]string, err error) {
	document, err := getDocument(ctx, name, docTags, s3err.ErrBucketTaggingNotFound)
	if err != nil {
		return nil, err
	}
	if err := json.Unmarshal(document, &tags); err != nil {
		return nil, err
	}
	return callOf(ctx).replyTags(tags), nil
}

func (store) DeleteBucketTagging(ctx context.Context, name string) error {
	return putDocument(ctx, name, docTags, "")
}
