package s3test

import (
	"strings"

	"github.com/underlay/underlay/api"
)

// differences returns the names of the tests in versitygw's suite that fail.
func differences(kind string) map[string]bool {
	list, names := commonDifferences, make(map[string]bool)
	if kind == api.Private {
		list += privateDifferences
	}
	for line := range strings.Lines(list) {
		line, _, _ = strings.Cut(line, "#")
		for name := range strings.FieldsSeq(line) {
			names[name] = true
		}
	}
	return names
}

// varies reports whether a test may pass or fail.
func varies(name string) bool {
	// These send less than their declared length. The balancer's 502 races with the peer's refusal.
	return strings.HasSuffix(name, "_body_size_limit") || strings.HasSuffix(name, "_non_empty_body") ||
		name == "DeleteObjects_empty_input" // two tests have this name; one refuses an empty batch
}

// In these lists, each group of tests follows its reason.

const privateDifferences = `
# a website needs a bucket on IPFS
PutBucketWebsite_success DeleteBucketWebsite_success GetBucketWebsite_success
`

const commonDifferences = `
# a website redirects with its file _redirects
PutBucketWebsite_success_redirect_all GetBucketWebsite_success_redirect_all

# there is no API of versitygw for administrators; accounts have the REST API
IAM_user_access_denied IAM_userplus_access_denied IAM_CreateBucket_empty_owner_header
IAM_CreateBucket_non_existing_user IAM_CreateBucket_success IAM_ListUsers
IAM_concurrent_user_updates

# If-None-Match of a write may name an ETag, as s3-tests requires
PutObject_conditional_writes CompleteMultipartUpload_conditional_writes

# lists have an empty Prefix and Marker, as s3-tests requires
ListObjects_list_all_objs ListObjectsV2_list_all_objs

# the owner may create a bucket again, as s3-tests requires
CreateBucket_owned_by_you

# an ACL turns ACLs on, as s3-tests requires
PutBucketAcl_disabled

# a copy whose source is not modified fails with 412, as in AWS
CopyObject_conditional_reads UploadPartCopy_conditional_reads

# the code is right, and the message is our own
CompleteMultipartUpload_different_checksum_part CompleteMultipartUpload_missing_part_checksum

# a list of uploads continues after an upload that has ended, and repeats no folder
ListMultipartUploads_invalid_uploadId_marker ListMultipartUploads_delimiter_truncated

# a form is valid until its policy expires, as in AWS
PostObject_expired_due_to_date

# the attributes of a delete marker are refused like its content
Versioning_GetObjectAttributes_delete_marker

# net/http parses the URL and the host, and refuses or drops their odd parts
PresignedAuth_absolute_form_userinfo_host PresignedAuth_userinfo_host_header
PresignedAuth_absolute_form_empty_host PresignedAuth_absolute_form_non_http_scheme
RouterInvalidURLEscape

# aws-chunked is never stored as an encoding
PutObject_plain_stores_aws_chunked_content_encoding

# the limits on tags, policies, CORS rules and forms are wider
PutObject_tagging PutBucketPolicy_normalized_size_limit
PutBucketCors_multiple_wildcard_allowed_header PutBucketCors_wildcard_expose_header
PutBucketCors_rules_limit PostObject_data_before_file_limit

# a locked object needs no checksum, and may come from an anonymous client
PutObject_object_lock_checksum_required PutObject_default_retention_checksum_required
UploadPart_object_lock_checksum_required UploadPart_default_retention_checksum_required
PublicBucket_put_object_lock PublicBucket_put_object_default_retention
PublicBucket_upload_part_object_lock

# empty lock values and unused parameters are accepted
PutObject_object_lock_headers_validation ListObjects_start_after
PostObject_object_lock_invalid_fields

# AES256 is supported, and keys of the customer are not
PutObject_sse_c_invalid_headers PutObject_unsupported_sse_not_implemented
HeadObject_sse_c_invalid_headers CopyObject_sse_c_invalid_copy_source_headers

# a date in a condition may have the form of RFC 3339
HeadObject_conditional_reads_date_formats GetObject_conditional_reads_date_formats

# a 304 or a delete marker has other headers, and a header has whole seconds
HeadObject_not_modified_headers GetObject_not_modified_headers
GetObjectRetention_retain_until_date_format Versioning_not_modified_version_id
Versioning_HeadObject_delete_marker Versioning_GetObject_delete_marker_without_versionId
Versioning_GetObject_delete_marker Versioning_GetHeadObject_delete_marker_request_options
Versioning_GetHeadObject_null_delete_marker
Versioning_WORM_PutObject_new_version_lock_settings

# an empty versionId means the latest version
HeadObject_empty_version_id GetObjectAttributes_empty_version_id GetObject_empty_version_id
DeleteObject_empty_version_id PutObjectTagging_empty_version_id
GetObjectTagging_empty_version_id DeleteObjectTagging_empty_version_id
PutObjectRetention_empty_version_id GetObjectRetention_empty_version_id
PutObjectLegalHold_empty_version_id GetObjectLegalHold_empty_version_id

# a list encodes a space as %20, and a truncated one has NextMarker
ListObjects_truncated ListObjects_mp_masking_truncation ListObjects_url_encoding
ListObjectsV2_url_encoding ListObjectVersions_url_encoding

# writes and deletes take more kinds of condition, and a missing key is deleted
DeleteObject_conditional_non_existing_object DeleteObject_conditional_with_version_id
DeleteObjects_conditional CopyObject_conditional_writes
CopyObject_conditional_writes_precedence Versioning_CopyObject_conditional_writes
Versioning_DeleteObject_conditional_delete_marker Versioning_DeleteObjects_conditional

# a question mark in the source of a copy is part of the key
CopyObject_invalid_copy_source UploadPartCopy_invalid_copy_source
Versioning_CopyObject_encoded_versionid_separator_stays_in_key
Versioning_UploadPartCopy_encoded_versionid_separator_stays_in_key

# the status is right, and the text of the error is our own
CopyObject_conditional_reads_date_formats UploadPartCopy_conditional_reads_date_formats
RouterRenameObjectNotImplemented Versioning_CopyObject_from_a_delete_marker
Versioning_UploadPartCopy_from_a_delete_marker

# an invalid upload ID is found only after the other checks
UploadPart_malformed_upload_id UploadPartCopy_malformed_upload_id
ListParts_malformed_upload_id CompleteMultipartUpload_malformed_upload_id
AccessControl_UploadPartCopy_malformed_upload_id_without_source_access
AccessControl_multipart_malformed_upload_id_without_access

# GetPart is not supported
GetPart_unsupported_headers GetPart_unsupported_query_params GetPart_validation_order
GetPart_non_existing_upload GetPart_incorrect_object_key GetPart_aborted_upload
GetPart_non_existing_upload_access GetPart_part_number_formats GetPart_non_existing_part
GetPart_success GetPart_overwritten_part GetPart_empty_part GetPart_range
GetPart_unsatisfiable_range GetPart_checksum_mode GetPart_with_checksums GetPart_presigned_url
GetPart_completed_part_left_out GetPart_completed_with_upload_in_progress
GetPart_policy_actions GetPart_policy_explicit_deny GetPart_acl_read_grant
GetPart_anonymous_access GetPart_race_upload_part GetPart_race_complete
GetPart_completed_success GetPart_completed_range GetPart_completed_non_consecutive_parts
GetPart_completed_replaced_object GetPart_completed_copied_object
GetPart_versioning_version_id GetPart_versioning_null_version
GetPart_policy_versioning_actions

# a repeated completion succeeds whatever its parts
CompleteMultipartUpload_already_completed_different_parts

# the conditions on signatures and on ETags are not supported in a policy
PutBucketPolicy_condition_conditional_write_keys PutBucketPolicy_condition_signature_keys
AccessControl_bucket_policy_condition_if_none_match_required
AccessControl_bucket_policy_condition_if_none_match_copy
AccessControl_bucket_policy_condition_if_none_match_value
AccessControl_bucket_policy_condition_if_match_value
AccessControl_bucket_policy_condition_if_match_delete_object
AccessControl_bucket_policy_condition_if_match_versioned_delete
AccessControl_bucket_policy_condition_s3_authType_deny
AccessControl_bucket_policy_condition_s3_authType_values
AccessControl_bucket_policy_condition_s3_signatureAge
PublicBucket_bucket_policy_condition_signature_keys

# reading attributes needs only its own action, and no key
AccessControl_GetObjectAttributes_policy PublicBucket_public_acl PublicBucket_get_object_attributes
Versioning_AccessControl_GetObjectAttributes_policy

# keys are not paths: a/../b is another object than b, and a/ is no folder
AccessControl_dot_segment_key_rejected_before_policy Versioning_CopyObject_to_itself
Versioning_ObjectTagging_trailing_slash_counterpart Versioning_DeleteObject_implicit_dir
Versioning_WORM_trailing_slash_counterpart

# a policy replaces the grants to accounts, and a grant allows more actions
AccessControl_acl_grant_with_bucket_policy
AccessControl_acl_grant_excludes_bucket_configuration
PublicBucket_put_object_tagging_public_acl PublicBucket_object_version_actions_public_acl
GetBucketVersioning_acl_grant_access_denied

# a backslash in a key is an ordinary character
PutObject_invalid_object_names

# a date in a deletion may have the form of RFC 3339, and an invalid key does not fail its batch
DeleteObject_conditional_date_formats DeleteObjects_invalid_last_modified_time
DeleteObjects_invalid_object_keys

# a tag needs no Value, and a lock's Rule may be empty
PutBucketTagging_invalid_tag_error_fields PutObjectTagging_invalid_tag_error_fields
PutObjectLockConfiguration_rule_without_default_retention

# all buckets appear to be in every region
ListBuckets_invalid_bucket_region ListBuckets_bucket_region

# torrents are not supported
RouterObjectTorrentMethodNotAllowed

# the default retention also applies to an upload that sets a legal hold
PostObject_object_lock_default_retention

# an anonymous request for a version also needs the action on the latest version
PublicBucket_object_version_actions

# the failures above leave buckets with locked objects behind
ListBuckets_empty_success
`
