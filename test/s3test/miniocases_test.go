package s3test

import (
	"fmt"
	"strings"
)

const (
	greeting    = "hello, world"
	greetingTag = `"e4d7f1b4ed2e42d15898f4b27b019da4"`
	farDate     = "2100-01-01T00:00:00Z"
	withLock    = "X-Amz-Bucket-Object-Lock-Enabled: true"
)

// tag returns nested XML elements around a content, for names such as "Rule Status".
func tag(names string, content ...string) string {
	outer, inner, nested := strings.Cut(names, " ")
	if nested {
		content = []string{tag(inner, content...)}
	}
	return fmt.Sprintf("<%s>%s</%[1]s>", outer, strings.Join(content, ""))
}

// comparedCases returns the requests of each case. A case has its own bucket.
func comparedCases() map[string][]probe {
	return map[string][]probe{"objects": objectProbes(), "lists": listProbes(),
		"multipart": multipartProbes(), "versions": versionProbes(), "locks": lockProbes(),
		"regions": regionProbes(), "links": linkProbes(), "settings": settingProbes(),
		"policies": policyProbes()}
}

func objectProbes() []probe {
	const source = "X-Amz-Copy-Source: /$B/a"
	return []probe{
		ask("GET /a"), ask("PUT"), ask("PUT"), ask("HEAD"), ask("PUT //No_Name"), ask("GET /missing"),
		send("PUT /a", greeting, "Content-Type: text/plain", "Cache-Control: no-cache",
			"Content-Disposition: inline", "Content-Language: en", "X-Amz-Meta-Owner: Ann",
			"X-Amz-Tagging: k=v"),
		ask("GET /a"), ask("HEAD /a"), ask("GET /a").as(unsigned), ask("GET /a?tagging"),
		ask("GET /a", "Range: bytes=1-3"), ask("GET /a", "Range: bytes=-2"),
		ask("GET /a", "Range: bytes=99-"), ask("GET /a", "If-None-Match: "+greetingTag),
		ask("GET /a", `If-Match: "other"`), ask("GET /a?response-content-type=a%2Fb"),
		send("PUT /a", "x", "If-None-Match: *"), send("PUT /a", "x", `If-Match: "other"`),
		send("PUT /b", "x", "Content-Md5: 1B2M2Y8AsgTpgAmY7PhCfg=="),
		send("PUT /b", "x", "X-Amz-Checksum-Crc32: AAAAAA=="),
		send("PUT /b", "x", "X-Amz-Storage-Class: REDUCED_REDUNDANCY"), ask("HEAD /b"),
		send("PUT /sp%20ace%2B%C3%A9", ""), ask("GET /sp%20ace%2B%C3%A9"),
		ask("PUT /b", source), ask("HEAD /b"), ask("PUT /a", source),
		ask("PUT /b", source, "X-Amz-Metadata-Directive: REPLACE", "X-Amz-Meta-New: 1"), ask("HEAD /b"),
		ask("DELETE /a?tagging"), ask("GET /a?tagging"), ask("DELETE"),
		ask("DELETE /b"), ask("DELETE /b"),
		send("POST ?delete", tag("Delete", tag("Object Key", "a"), tag("Object Key", "sp ace+é"))),
		ask("DELETE"),
	}
}

func listProbes() []probe {
	probes := []probe{ask("PUT"), ask("GET")}
	for _, key := range []string{"a", "b/1", "b/2", "c%20d/1", "e"} {
		probes = append(probes, send("PUT /"+key, greeting))
	}
	return append(probes, ask("GET"), ask("GET ?delimiter=%2F"), ask("GET ?marker=b%2F1"),
		ask("GET ?list-type=2&prefix=b%2F"), ask("GET ?list-type=2&start-after=b%2F2"),
		ask("GET ?list-type=2&delimiter=%2F&encoding-type=url"), ask("GET ?list-type=2&max-keys=2"),
		ask("GET ?list-type=2&max-keys=-1"), ask("GET ?versions&prefix=a"), ask("GET").as(unsigned))
}

func multipartProbes() []probe {
	complete := func(number, etag string) probe {
		return send("POST /a?uploadId=$U", tag("CompleteMultipartUpload Part", tag("PartNumber", number),
			tag("ETag", etag)))
	}
	return []probe{ask("PUT"), send("PUT /source", greeting),
		ask("POST /a?uploads", "X-Amz-Meta-Owner: Ann", "Content-Type: text/plain"),
		send("PUT /a?uploadId=$U&partNumber=1", greeting),
		ask("PUT /a?uploadId=$U&partNumber=2", "X-Amz-Copy-Source: $B/source",
			"X-Amz-Copy-Source-Range: bytes=0-4"),
		ask("GET /a?uploadId=$U"), ask("GET ?uploads&prefix=a"),
		complete("1", `"00000000000000000000000000000000"`), complete("1", greetingTag),
		ask("GET /a"), ask("HEAD /a?partNumber=1"), ask("GET /a?uploadId=$U"),
		ask("POST /b?uploads"), ask("DELETE /b?uploadId=$U"),
		send("PUT /b?uploadId=$U&partNumber=1", "x"),
	}
}

func versionProbes() []probe {
	return []probe{ask("PUT"), ask("GET ?versioning"),
		send("PUT ?versioning", tag("VersioningConfiguration Status", "Enabled")), ask("GET ?versioning"),
		send("PUT /a", "old"), send("PUT /a", greeting), ask("DELETE /a"), ask("GET /a"),
		ask("GET /a?versionId=$V"), ask("GET ?versions"), ask("DELETE /a?versionId=$V"),
		ask("GET /a?versionId=$V"), ask("DELETE"),
	}
}

func lockProbes() []probe {
	const bypass = "X-Amz-Bypass-Governance-Retention: true"
	return []probe{ask("PUT", withLock), ask("GET ?object-lock"), ask("GET ?versioning"),
		send("PUT /a", greeting), ask("GET /a?retention"),
		send("PUT /a?retention", tag("Retention", tag("Mode", "GOVERNANCE"),
			tag("RetainUntilDate", farDate))), ask("GET /a?retention"), ask("DELETE /a?versionId=$V"),
		send("PUT /a?legal-hold", tag("LegalHold Status", "ON")), ask("GET /a?legal-hold"),
		ask("HEAD /a"), send("PUT /a?legal-hold", tag("LegalHold Status", "OFF")),
		send("PUT /a?retention", tag("Retention"), bypass), ask("DELETE /a?versionId=$V"),
		send("PUT ?object-lock", tag("ObjectLockConfiguration", tag("ObjectLockEnabled", "Enabled"),
			tag("Rule DefaultRetention", tag("Mode", "GOVERNANCE"), tag("Days", "1")))),
		ask("GET ?object-lock"),
	}
}

func regionProbes() []probe {
	return []probe{send("PUT", tag("CreateBucketConfiguration LocationConstraint", "eu-west-1")),
		send("PUT /a", greeting).in("main"), ask("GET /a?").as(byLink).in("auto"),
		send("POST /b", greeting).as(byForm).in("eu-west-1"), ask("GET ?location"),
		ask("GET ?location").in("main"), ask("HEAD").in("main"), ask("PUT").in("main"),
		ask("GET //minio/health/live").as(unsigned), ask("HEAD //minio/health/ready").as(unsigned),
		ask("GET //minio/health/cluster").as(unsigned),
		ask("GET //minio/health/cluster/read").as(unsigned),
	}
}

func linkProbes() []probe {
	const lock = "x-amz-object-lock-mode=GOVERNANCE&x-amz-object-lock-retain-until-date=" + farDate
	const origin = "Origin: https://app.test"
	link := func(line, body string) probe { return send(line, body).as(byLink) }
	return []probe{ask("PUT", withLock),
		link("PUT /meta?x-amz-meta-owner=Ann&x-amz-tagging=k%3Dv", greeting), ask("HEAD /meta"),
		link("PUT /js?x-amz-checksum-crc32=AAAAAA%3D%3D&x-amz-sdk-checksum-algorithm=CRC32", greeting),
		link("PUT /sum?x-amz-checksum-crc32=AAAAAQ%3D%3D", greeting),
		link("PUT /lock?"+lock, greeting), ask("GET /lock?retention"),
		link("PUT /copy?x-amz-copy-source=$B%2Fmeta", ""), ask("GET /copy"),
		link("POST /parts?uploads&x-amz-meta-owner=Ann", ""),
		send("POST /form", greeting, "x-amz-meta-owner: Ann", "Content-Type: text/plain").as(byForm),
		ask("GET /form"),
		ask("OPTIONS /meta", origin, "Access-Control-Request-Method: PUT").as(unsigned),
		ask("GET /meta?", origin).as(byLink),
	}
}

func settingProbes() []probe {
	probes := []probe{ask("PUT")}
	for name := range strings.FieldsSeq("accelerate acl cors encryption lifecycle logging " +
		"notification object-lock policy replication requestPayment tagging website analytics " +
		"intelligent-tiering inventory metrics ownershipControls") {
		probes = append(probes, ask("GET ?"+name))
	}
	return append(probes,
		send("PUT ?tagging", tag("Tagging TagSet Tag", tag("Key", "k"), tag("Value", "v"))),
		ask("GET ?tagging"), ask("DELETE ?tagging"),
		send("PUT ?lifecycle", tag("LifecycleConfiguration Rule", tag("ID", "old"),
			tag("Status", "Enabled"), tag("Filter Prefix", "a"), tag("Expiration Days", "1"))),
		ask("GET ?lifecycle"), send("PUT /a", greeting), ask("DELETE ?lifecycle"))
}

func policyProbes() []probe {
	probes := []probe{ask("PUT"), send("PUT /open/a", greeting), send("PUT /closed/a", greeting)}
	for _, rest := range []string{
		`"Action":"s3:GetObject","Resource":"arn:aws:s3:::$B/open/*"`,
		`"Action":"*","Resource":"arn:aws:s3:::$B/open/*"`,
		`"Action":"s3:GetObject","Resource":"arn:aws:s3:::*-policies/open/*"`,
		`"Action":["s3:GetObject","s3:ListBucket"],"Resource":"arn:aws:s3:::*"`,
		`"Action":"s3:GetObject","Resource":"arn:aws:s3:::other/*"`,
		`"Action":"s3:GetObject","Resource":"arn:aws:s3:::$B/*",` +
			`"Condition":{"IpAddress":{"aws:SourceIp":"192.0.2.0/24"}}`,
	} {
		probes = append(probes, send("PUT ?policy",
			`{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Principal":"*",`+rest+"}]}"),
			ask("GET /open/a").as(unsigned), ask("GET /closed/a").as(unsigned), ask("DELETE ?policy"))
	}
	return probes
}
