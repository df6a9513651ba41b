package s3test

import (
	"fmt"
	"strings"
)

const (
	helloText = "hello, world"
	helloTag  = `"e4d7f1b4ed2e42d15898f4b27b019da4"`
	farDate   = "2100-01-01T00:00:00Z"
	withLock  = "X-Amz-Bucket-Object-Lock-Enabled: true"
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
		call("GET /a"), call("PUT"), call("PUT"), call("HEAD"), call("PUT //No_Name"), call("GET /missing"),
		send("PUT /a", helloText, "Content-Type: text/plain", "Cache-Control: no-cache",
			"Content-Disposition: inline", "Content-Language: en", "X-Amz-Meta-Owner: Ann",
			"X-Amz-Tagging: k=v"),
		call("GET /a"), call("HEAD /a"), call("GET /a").as(unsigned), call("GET /a?tagging"),
		call("GET /a", "Range: bytes=1-3"), call("GET /a", "Range: bytes=-2"),
		call("GET /a", "Range: bytes=99-"), call("GET /a", "If-None-Match: "+helloTag),
		call("GET /a", `If-Match: "other"`), call("GET /a?response-content-type=a%2Fb"),
		send("PUT /a", "x", "If-None-Match: *"), send("PUT /a", "x", `If-Match: "other"`),
		send("PUT /b", "x", "Content-Md5: 1B2M2Y8AsgTpgAmY7PhCfg=="),
		send("PUT /b", "x", "X-Amz-Checksum-Crc32: AAAAAA=="),
		send("PUT /b", "x", "X-Amz-Storage-Class: REDUCED_REDUNDANCY"), call("HEAD /b"),
		send("PUT /sp%20ace%2B%C3%A9", ""), call("GET /sp%20ace%2B%C3%A9"),
		call("PUT /b", source), call("HEAD /b"), call("PUT /a", source),
		call("PUT /b", source, "X-Amz-Metadata-Directive: REPLACE", "X-Amz-Meta-New: 1"), call("HEAD /b"),
		call("DELETE /a?tagging"), call("GET /a?tagging"), call("DELETE"),
		call("DELETE /b"), call("DELETE /b"),
		send("POST ?delete", tag("Delete", tag("Object Key", "a"), tag("Object Key", "sp ace+é"))),
		call("DELETE"),
	}
}

func listProbes() []probe {
	probes := []probe{call("PUT"), call("GET")}
	for _, key := range []string{"a", "b/1", "b/2", "c%20d/1", "e"} {
		probes = append(probes, send("PUT /"+key, helloText))
	}
	return append(probes, call("GET"), call("GET ?delimiter=%2F"), call("GET ?marker=b%2F1"),
		call("GET ?list-type=2&prefix=b%2F"), call("GET ?list-type=2&start-after=b%2F2"),
		call("GET ?list-type=2&delimiter=%2F&encoding-type=url"), call("GET ?list-type=2&max-keys=2"),
		call("GET ?list-type=2&max-keys=-1"), call("GET ?versions&prefix=a"), call("GET").as(unsigned))
}

func multipartProbes() []probe {
	complete := func(number, etag string) probe {
		return send("POST /a?uploadId=$U", tag("CompleteMultipartUpload Part", tag("PartNumber", number),
			tag("ETag", etag)))
	}
	return []probe{call("PUT"), send("PUT /source", helloText),
		call("POST /a?uploads", "X-Amz-Meta-Owner: Ann", "Content-Type: text/plain"),
		send("PUT /a?uploadId=$U&partNumber=1", helloText),
		call("PUT /a?uploadId=$U&partNumber=2", "X-Amz-Copy-Source: $B/source",
			"X-Amz-Copy-Source-Range: bytes=0-4"),
		call("GET /a?uploadId=$U"), call("GET ?uploads&prefix=a"),
		complete("1", `"00000000000000000000000000000000"`), complete("1", helloTag),
		call("GET /a"), call("HEAD /a?partNumber=1"), call("GET /a?uploadId=$U"),
		call("POST /b?uploads"), call("DELETE /b?uploadId=$U"),
		send("PUT /b?uploadId=$U&partNumber=1", "x"),
	}
}

func versionProbes() []probe {
	return []probe{call("PUT"), call("GET ?versioning"),
		send("PUT ?versioning", tag("VersioningConfiguration Status", "Enabled")), call("GET ?versioning"),
		send("PUT /a", "old"), send("PUT /a", helloText), call("DELETE /a"), call("GET /a"),
		call("GET /a?versionId=$V"), call("GET ?versions"), call("DELETE /a?versionId=$V"),
		call("GET /a?versionId=$V"), call("DELETE"),
	}
}

func lockProbes() []probe {
	const bypass = "X-Amz-Bypass-Governance-Retention: true"
	return []probe{call("PUT", withLock), call("GET ?object-lock"), call("GET ?versioning"),
		send("PUT /a", helloText), call("GET /a?retention"),
		send("PUT /a?retention", tag("Retention", tag("Mode", "GOVERNANCE"),
			tag("RetainUntilDate", farDate))), call("GET /a?retention"), call("DELETE /a?versionId=$V"),
		send("PUT /a?legal-hold", tag("LegalHold Status", "ON")), call("GET /a?legal-hold"),
		call("HEAD /a"), send("PUT /a?legal-hold", tag("LegalHold Status", "OFF")),
		send("PUT /a?retention", tag("Retention"), bypass), call("DELETE /a?versionId=$V"),
		send("PUT ?object-lock", tag("ObjectLockConfiguration", tag("ObjectLockEnabled", "Enabled"),
			tag("Rule DefaultRetention", tag("Mode", "GOVERNANCE"), tag("Days", "1")))),
		call("GET ?object-lock"),
	}
}

func regionProbes() []probe {
	return []probe{send("PUT", tag("CreateBucketConfiguration LocationConstraint", "eu-west-1")),
		send("PUT /a", helloText).in("main"), call("GET /a?").as(byLink).in("auto"),
		send("POST /b", helloText).as(byForm).in("eu-west-1"), call("GET ?location"),
		call("GET ?location").in("main"), call("HEAD").in("main"), call("PUT").in("main"),
		call("GET //minio/health/live").as(unsigned), call("HEAD //minio/health/ready").as(unsigned),
		call("GET //minio/health/cluster").as(unsigned),
		call("GET //minio/health/cluster/read").as(unsigned),
	}
}

func linkProbes() []probe {
	const lock = "x-amz-object-lock-mode=GOVERNANCE&x-amz-object-lock-retain-until-date=" + farDate
	const origin = "Origin: https://app.test"
	link := func(line, body string) probe { return send(line, body).as(byLink) }
	return []probe{call("PUT", withLock),
		link("PUT /meta?x-amz-meta-owner=Ann&x-amz-tagging=k%3Dv", helloText), call("HEAD /meta"),
		link("PUT /js?x-amz-checksum-crc32=AAAAAA%3D%3D&x-amz-sdk-checksum-algorithm=CRC32", helloText),
		link("PUT /sum?x-amz-checksum-crc32=AAAAAQ%3D%3D", helloText),
		link("PUT /lock?"+lock, helloText), call("GET /lock?retention"),
		link("PUT /copy?x-amz-copy-source=$B%2Fmeta", ""), call("GET /copy"),
		link("POST /parts?uploads&x-amz-meta-owner=Ann", ""),
		send("POST /form", helloText, "x-amz-meta-owner: Ann", "Content-Type: text/plain").as(byForm),
		call("GET /form"),
		call("OPTIONS /meta", origin, "Access-Control-Request-Method: PUT").as(unsigned),
		call("GET /meta?", origin).as(byLink),
	}
}

func settingProbes() []probe {
	probes := []probe{call("PUT")}
	for name := range strings.FieldsSeq("accelerate acl cors encryption lifecycle logging " +
		"notification object-lock policy replication requestPayment tagging website analytics " +
		"intelligent-tiering inventory metrics ownershipControls") {
		probes = append(probes, call("GET ?"+name))
	}
	return append(probes,
		send("PUT ?tagging", tag("Tagging TagSet Tag", tag("Key", "k"), tag("Value", "v"))),
		call("GET ?tagging"), call("DELETE ?tagging"),
		send("PUT ?lifecycle", tag("LifecycleConfiguration Rule", tag("ID", "old"),
			tag("Status", "Enabled"), tag("Filter Prefix", "a"), tag("Expiration Days", "1"))),
		call("GET ?lifecycle"), send("PUT /a", helloText), call("DELETE ?lifecycle"))
}

func policyProbes() []probe {
	probes := []probe{call("PUT"), send("PUT /open/a", helloText), send("PUT /closed/a", helloText)}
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
			call("GET /open/a").as(unsigned), call("GET /closed/a").as(unsigned), call("DELETE ?policy"))
	}
	return probes
}
