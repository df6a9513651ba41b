package s3test

import "github.com/underlay/underlay/test/apidiff"

// differencesFromMinIO lists every difference from MinIO with its reason. The first entry that
// matches a difference counts.
func differencesFromMinIO() []apidiff.Difference {
	all := append(additionsToMinIO(), otherResponses()...)
	for i := range all {
		if all[i].On == nil {
			all[i].On = []string{onIPFS, private}
		}
	}
	return all
}

// additionsToMinIO are the fields that only our responses have, in any case.
func additionsToMinIO() []apidiff.Difference {
	const checksum = "content without a checksum gets CRC64NVME, as in AWS"
	all := []apidiff.Difference{
		{Field: "header X-Amz-*-Cid", On: []string{onIPFS}, Why: "an object on IPFS has a CID"},
		{Field: "header X-Amz-Server-Side-Encryption", On: []string{private}, Ours: "AES256",
			Why: "a private object is encrypted"},
		{Field: "*Checksum*", Ours: "^(CRC64NVME|FULL_OBJECT|[A-Za-z0-9+/]{11}=)", Why: checksum},
		{Field: "header X-Amz-Transition-Default-Minimum-Object-Size", Ours: "all_storage_classes_128K",
			Why: "S3 sends it with lifecycle rules, and Terraform's provider waits for it"},
		{Field: "header X-Amz-Storage-Class", Ours: "STANDARD", Why: "there is one storage class"},
		{Field: "header X-Amz-Object-Size", Why: "the library reports the size of an upload"},
		{Field: "header X-Amz-Bucket-*", Why: "a bucket has an ARN and a region, as in AWS"},
		{Field: "xml *ID", Ours: "present", Why: "owners and grantees have IDs, as in AWS"},
		{Field: "xml *DisplayName", Ours: "present", Why: "owners have names, as in AWS"},
	}
	for i := range all {
		all[i].Test, all[i].Step, all[i].Varies = "*", "*", true
	}
	return all
}

func otherResponses() []apidiff.Difference {
	const (
		asAWS   = "as in AWS"
		inBody  = "it is in the body, as in AWS"
		health  = "they are /healthz and /readyz"
		applied = "MinIO ignores this parameter of a link"
		absent  = "MinIO gives 501 for this setting"
	)
	return []apidiff.Difference{
		{Test: "objects", Step: "PUT #2", Field: "*", Why: "the owner may create it again, as in AWS"},
		{Test: "objects", Step: "*Checksum-Crc32*", Field: "status", Ours: "400 BadDigest", Why: asAWS},
		{Test: "objects", Step: "*Copy-Source*", Field: "header Etag", Why: inBody},
		{Test: "objects", Step: "POST ?delete", Field: "xml */DeleteMarker", Ours: "^false",
			Why: "the library also sends the default"},
		{Test: "lists", Step: "*encoding-type=url", Field: "xml *Prefix", Ours: "c%20d",
			Why: "both + and %20 encode a space"},
		{Test: "multipart", Step: "GET /a?uploadId=*", Field: "xml *Checksum*", Ours: "null", Why: asAWS},
		{Test: "multipart", Step: "GET *", Field: "xml */Max*", Ours: "^1000$", Why: asAWS},
		{Test: "multipart", Step: "GET *", Field: "xml */NextPartNumberMarker", Why: asAWS},
		{Test: "multipart", Step: "GET *", Field: "xml */StorageClass", Ours: "STANDARD", Why: asAWS},
		{Test: "multipart", Step: "GET ?uploads*", Field: "xml */Next*Marker", Why: asAWS},
		{Test: "multipart", Step: "POST *", Field: "header Etag", Why: inBody},
		{Test: "versions", Step: "GET ?versions", Field: "xml */DeleteMarker/S*",
			Why: "a delete marker has no size or storage class, as in AWS"},
		{Test: "locks", Step: "DELETE *$V", Field: "status", Ours: "403 AccessDenied", Why: asAWS},
		{Test: "locks", Step: "GET /a?retention", Field: "status", Ours: "^404 NoSuchObjectLock",
			Why: asAWS},
		{Test: "locks", Step: "*", Field: "*Until*Date", Ours: farDate,
			Why: "a time in whole seconds has no fraction"},
		{Test: "regions", Step: "*/minio/health/*", Field: "header *", Why: health},
		{Test: "regions", Step: "*/minio/health/*", Field: "body", Why: health},
		{Test: "regions", Step: "main GET ?location", Field: "xml LocationConstraint", Ours: "main",
			Why: "a bucket is in the client's region, so that tools see no change"},
		{Test: "*", Step: "*HEAD", Field: "header X-Amz-Access-Point-Alias", Why: asAWS, Varies: true},
		{Test: "links", Step: "*/copy*", Field: "*", Why: applied},
		{Test: "links", Step: "GET /lock?retention", Field: "*", Why: applied},
		{Test: "links", Step: "link PUT /sum*", Field: "*", Why: applied},
		{Test: "links", Step: "*Origin*", Field: "header Access-Control-Allow-Origin", Ours: `^\*$`,
			Why: "a rule for all origins names none, as in AWS"},
		{Test: "links", Step: "*OPTIONS*", Field: "status", Ours: "200", Why: asAWS},
		{Test: "settings", Step: "GET ?acl", Field: "xml */Grantee/Type",
			Why: "it is an attribute in AWS"},
		{Test: "settings", Step: "GET ?analytics", Field: "*", Why: absent},
		{Test: "settings", Step: "GET ?intelligent-tiering", Field: "*", Why: absent},
		{Test: "settings", Step: "GET ?inventory", Field: "*", Why: absent},
		{Test: "settings", Step: "GET ?metrics", Field: "*", Why: absent},
		{Test: "settings", Step: "GET ?ownershipControls", Field: "*", Why: absent},
		{Test: "settings", Step: "GET ?encryption", Field: "*", On: []string{private},
			Why: "a private bucket is encrypted"},
		{Test: "settings", Step: "PUT ?tagging", Field: "status", Ours: "204", Why: asAWS},
	}
}
