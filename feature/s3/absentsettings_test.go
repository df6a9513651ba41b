package s3

import (
	"regexp"
	"strings"
	"time"
)

func testAbsentSettings(c caller) {
	for query, want := range map[string]string{
		"accelerate":               "<AccelerateConfiguration ",
		"logging":                  "<BucketLoggingStatus ",
		"notification":             "<NotificationConfiguration ",
		"requestPayment":           "<Payer>BucketOwner<",
		"analytics":                "<ListBucketAnalyticsConfigurationResult ",
		"intelligent-tiering":      "<ListBucketIntelligentTieringConfigurationsOutput ",
		"inventory":                "<ListInventoryConfigurationsResult ",
		"metrics":                  "<ListMetricsConfigurationsResult ",
		"replication":              "ReplicationConfigurationNotFoundError",
		"analytics&id=a":           "NoSuchConfiguration",
		"intelligent-tiering&id=a": "NoSuchConfiguration",
		"inventory&id=a":           "NoSuchConfiguration",
		"metrics&id=a":             "NoSuchConfiguration",
	} {
		if got := c.do("GET ?" + query); strings.HasPrefix(want, "<") {
			got.is(200, want)
		} else {
			got.fails(404, want)
		}
		c.as(c.bob).do("GET ?" + query).denied()
		c.anonymous().do("GET ?" + query).denied()
		c.do("GET //missing?"+query).fails(404, "NoSuchBucket")
		c.send("PUT ?"+query, "<Configuration/>").fails(501, "NotImplemented")
	}
	c.setPolicy(rule("Allow", "*", "GetBucketLogging", ""), rule("Deny", "*", "GetBucketNotif*", ""))
	c.anonymous().do("GET ?logging").is(200)
	c.do("GET ?notification").denied()
}

// retentionTime is the form of a time in a retention, as in AWS.
const retentionTime = "2006-01-02T15:04:05.000Z"

// Some clients check the root element of a document.
func testRoots(c caller) {
	c = c.withNewBucket("-locked", "X-Amz-Bucket-Object-Lock-Enabled: true")
	until := time.Now().UTC().Add(time.Hour).Format(retentionTime)
	c.put("a", hello, "X-Amz-Object-Lock-Legal-Hold: ON", "X-Amz-Object-Lock-Mode: GOVERNANCE",
		"X-Amz-Object-Lock-Retain-Until-Date: "+until)
	c.setPolicy(rule("Allow", "bob", "GetObject", "/*"))
	c.do("GET /a?retention").lists("Mode|RetainUntilDate", "GOVERNANCE "+until)
	root := regexp.MustCompile(`<(\w+)`)
	for line, want := range map[string]string{
		"GET /a?retention": "Retention", "GET /a?legal-hold": "LegalHold", "GET /a?tagging": "Tagging",
		"GET /a?acl": "AccessControlPolicy", "GET ?acl": "AccessControlPolicy",
		"GET ?object-lock": "ObjectLockConfiguration", "GET ?versioning": "VersioningConfiguration",
		"GET ?ownershipControls": "OwnershipControls", "GET ?policyStatus": "PolicyStatus",
		"GET ?location": "LocationConstraint", "GET ?versions": "ListVersionsResult",
		"GET ?uploads": "ListMultipartUploadsResult", "POST /b?uploads": "InitiateMultipartUploadResult",
	} {
		if got := root.FindString(c.do(line).is(200).body); got != "<"+want {
			c.t.Errorf("%s: got %s>, want <%s>", line, got, want)
		}
	}
}

func testLiftedRetention(c caller) {
	const bypass, none = "X-Amz-Bypass-Governance-Retention: true", "<Retention></Retention>"
	c = c.withNewBucket("-locked", "X-Amz-Bucket-Object-Lock-Enabled: true")
	until := time.Now().UTC().Add(time.Hour).Format(time.RFC3339)
	c.setPolicy(rule("Allow", "bob", "PutObjectRetention", "/*"),
		rule("Allow", "*", "PutObjectRetention", "/*"))
	for mode, status := range map[string]int{"GOVERNANCE": 200, "COMPLIANCE": 403} {
		at := "/a%20b?versionId=" + c.put("a%20b", hello, "X-Amz-Object-Lock-Mode: "+mode,
			"X-Amz-Object-Lock-Retain-Until-Date: "+until).version()
		c.send("PUT "+at+"&retention", none).denied()
		c.as(c.bob).send("PUT "+at+"&retention", none, bypass).denied()
		c.anonymous().send("PUT "+at+"&retention", none, bypass).denied()
		c.send("PUT "+at+"&retention", element("Retention", element("Mode", mode)), bypass).is(400)
		if c.send("PUT "+at+"&retention", none, bypass).is(status); status == 200 {
			c.do("DELETE " + at).is(204)
		} else {
			c.do("DELETE " + at).denied()
		}
	}
}

func testExtensionsOfMinIO(c caller) {
	const admin = "User-Agent: MinIO (linux; amd64) madmin-go/3.0.70 mc/1"
	c.do("GET ?events=b&events=a&ping=10").is(501, "Watching for events is not supported")
	c.do("GET ?replication-metrics").is(501)
	c.do("DELETE /a", "X-Minio-Force-Delete: true").is(501)
	c.do("PUT //minio").is(200)
	c.send("PUT //minio/admin/v3/add-user", hello, admin).is(501, "admin API is not supported")
	c.anonymous().do("GET //minio/health/cluster?maintenance=true").is(501, "underlay status")
	for _, key := range []string{"admin/v3/info", "health/live"} {
		c.send("PUT //minio/"+key, hello).is(200)
		c.do("GET //minio/"+key).shows(200, hello)
	}
}
