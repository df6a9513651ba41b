package s3

import (
	"time"

	"github.com/underlay/underlay/test/testkit"
)

func (c caller) setVersioning(status string) response {
	c.t.Helper()
	return c.send("PUT ?versioning", element("VersioningConfiguration", element("Status", status)))
}

func testVersions(c caller) {
	c.put("a", "before")
	c.setVersioning("Enabled").is(200)
	c.do("GET ?versioning").lists("Status", "Enabled")
	one, two := c.put("a", "one").version(), c.put("a", "two").version()
	c.do("GET /a").shows(200, "two").is(200, "Version-Id: "+two)
	c.do("GET /a?versionId="+one).shows(200, "one")
	c.do("GET /a?versionId=null").shows(200, "before")
	c.do("GET ?versions&key-marker=a&version-id-marker="+two).lists("VersionId", one+" null")

	marker := c.do("DELETE /a").is(204, "Delete-Marker: true").version()
	c.do("GET /a").fails(404, "NoSuchKey").is(404, "Delete-Marker: true")
	c.do("GET /a?versionId="+marker).fails(405, "MethodNotAllowed")
	c.do("GET /a?tagging&versionId="+marker).fails(405, "MethodNotAllowed")
	c.do("PUT /b", "X-Amz-Copy-Source: BUCKET/a").fails(404, "NoSuchKey")
	c.do("PUT /b", "X-Amz-Copy-Source: BUCKET/a?versionId="+marker).fails(400, "InvalidRequest")
	c.do("GET").lists("Key", "")
	c.do("DELETE").fails(409, "BucketNotEmpty")

	c.do("DELETE /a?versionId=" + marker).is(204)
	c.do("DELETE /a?versionId=" + two).is(204)
	c.do("GET /a").shows(200, "one")
	c.do("GET /a?versionId="+two).fails(404, "NoSuchVersion")
	restored := c.put("a", "", "X-Amz-Copy-Source: BUCKET/a?versionId=null").version()
	c.do("GET /a").shows(200, "before")

	c.setVersioning("Suspended").is(200)
	c.put("a", "after")
	c.do("GET ?versions").lists("VersionId", "null "+restored+" "+one).
		lists("IsLatest", "true false false")
	c.do("GET /a?versionId=null").shows(200, "after")
	c.send("PUT ?versioning", element("VersioningConfiguration", element("Status", "Enabled"),
		element("MfaDelete", "Enabled"))).fails(501, "NotImplemented")
}

func tagging(keysAndValues ...string) string {
	var tags []string
	for i := 0; i < len(keysAndValues); i += 2 {
		tags = append(tags, element("Tag", element("Key", keysAndValues[i]),
			element("Value", keysAndValues[i+1])))
	}
	return element("Tagging", element("TagSet", tags...))
}

func testTags(c caller) {
	c.setVersioning("Enabled").is(200)
	old := c.put("a", hello, "X-Amz-Tagging: z=1&m=2&b=3").version()
	latest := c.put("a", hello).version()
	c.do("GET /a?tagging&versionId="+old).lists("Key|Value", "b 3 m 2 z 1")
	c.send("PUT /a?tagging&versionId="+old, tagging("of", "old")).is(200)
	c.send("PUT /a?tagging", tagging("of", "latest")).is(200)
	c.do("GET /a?tagging").lists("Value", "latest")
	c.do("DELETE /a?tagging").is(204)
	c.do("GET /a?tagging").lists("Value", "")
	c.do("GET /a?tagging&versionId="+old).lists("Value", "old")
	c.do("GET ?versions").lists("VersionId", latest+" "+old)
	c.send("PUT /missing?tagging", tagging("k", "v")).fails(404, "NoSuchKey")

	c.do("GET ?tagging").fails(404, "NoSuchTagSet")
	c.send("PUT ?tagging", tagging("z", "1", "b", "2")).is(204)
	c.do("GET ?tagging").lists("Key|Value", "b 2 z 1")
	c.do("DELETE ?tagging").is(204)
	c.do("GET ?tagging").fails(404, "NoSuchTagSet")
}

func testLocks(c caller) {
	const bypass = "X-Amz-Bypass-Governance-Retention: true"
	byDefault := element("ObjectLockConfiguration", element("ObjectLockEnabled", "Enabled"),
		element("Rule", element("DefaultRetention", element("Mode", "GOVERNANCE"), element("Days", "2"))))
	hold := func(status string) string { return element("LegalHold", element("Status", status)) }
	c.put("a", hello)
	c.send("PUT /a?legal-hold", hold("ON")).fails(400, "InvalidRequest")
	c.send("PUT ?object-lock", byDefault).fails(409, "InvalidBucketState")

	c = c.withNewBucket("-on", "X-Amz-Bucket-Object-Lock-Enabled: true")
	c.setVersioning("Suspended").fails(409, "InvalidBucketState")
	held := "/held?versionId=" + c.put("held", hello).version()
	c.do("GET /held?retention").fails(404, "NoSuchObjectLockConfiguration")
	c.send("PUT /held?legal-hold", hold("ON")).is(200)
	c.do("GET /held?legal-hold").lists("Status", "ON")
	c.do("DELETE "+held, bypass).denied()
	c.send("PUT /held?legal-hold", hold("OFF")).is(200)
	c.do("DELETE " + held).is(204)

	c.send("PUT ?object-lock", byDefault).is(200)
	governed := "/governed?versionId=" + c.put("governed", hello).version()
	head := c.do("HEAD /governed").is(200, "Lock-Mode: GOVERNANCE")
	written, err := time.Parse(time.RFC1123, head.header.Get("Last-Modified"))
	testkit.Must(c.t, err)
	head.is(200, "Until-Date: "+written.AddDate(0, 0, 2).Format(time.RFC3339))
	c.do("DELETE " + governed).denied()
	c.do("DELETE "+governed, bypass).is(204)

	until := func(days int) string { return written.AddDate(0, 0, days).Format(retentionTime) }
	retain := func(days int) string {
		return element("Retention", element("Mode", "COMPLIANCE"),
			element("RetainUntilDate", until(days)))
	}
	kept := "/kept?versionId=" + c.put("kept", hello, "X-Amz-Object-Lock-Mode: COMPLIANCE",
		"X-Amz-Object-Lock-Retain-Until-Date: "+until(5)).version()
	c.send("PUT /kept?retention", retain(4), bypass).denied()
	c.send("PUT /kept?retention", retain(6)).is(200)
	c.do("GET /kept?retention").lists("Mode|RetainUntilDate", "COMPLIANCE "+until(6))
	c.do("DELETE "+kept, bypass).denied()
	c.do("DELETE /kept").is(204, "Delete-Marker: true")
	c.do("GET "+kept).shows(200, hello)
}
