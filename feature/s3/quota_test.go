package s3

import (
	"fmt"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/underlay/underlay/test/testkit"
)

// withQuota returns a caller of a new account, with a new bucket of a kind.
func (c caller) withQuota(kind, limits string) caller {
	c.t.Helper()
	return c.as(c.newKey(c.t, fmt.Sprintf(`{"for":"%s-%s","kind":%[2]q,%s}`, c.bucket, kind, limits))).
		withNewBucket("-" + kind)
}

// usesPins checks the number of pins that count toward the caller's quota, and returns its bytes.
func (c caller) usesPins(want uint64) (bytes uint64) {
	c.t.Helper()
	used, err := c.peer.Replicated().Usage(c.asOwner(), c.key.Account)
	testkit.Must(c.t, err)
	if used.Pins != want {
		c.t.Errorf("%s: got %d pins, want %d", c.bucket, used.Pins, want)
	}
	return used.Bytes
}

// uploadOf begins an upload with some parts. It returns the element that names the first one.
func (c caller) uploadOf(key string, parts ...string) (u multipartUpload, first string) {
	c.t.Helper()
	u = c.beginUpload(key)
	for i, part := range parts {
		if tag := u.sendPart(i+1, part).is(200).header.Get("Etag"); i == 0 {
			first = partElement(1, tag)
		}
	}
	return u, first
}

func testPartsAndMaxPins(c caller) {
	const full = "QuotaExceeded"
	for _, kind := range []string{"on-ipfs", "private"} {
		c := c.withQuota(kind, `"max_pins":2,"max_bytes":1000`)
		u, first := c.uploadOf("a", "one", "two", "two", "three")
		if bytes := c.usesPins(0); bytes < 11 {
			c.t.Errorf("%s: got %d bytes, want those of the parts", kind, bytes)
		}
		u.sendPart(5, strings.Repeat("x", 990)).fails(507, full)
		c.put("b", "an object beside the parts")
		u.sendPart(5, "", "X-Amz-Copy-Source: BUCKET/b", "X-Amz-Copy-Source-Range: bytes=0-5").is(200)
		u.sendPart(6, "", "X-Amz-Copy-Source: BUCKET/b").is(200)
		c.usesPins(1)
		u.complete(first).is(200)
		c.usesPins(2)

		// At the limit parts fit, but neither they nor their content become another object.
		u, first = c.uploadOf("c", "four", "five", "six")
		u.sendPart(3, "seven").is(200)
		duplicate, _ := c.uploadOf("d", "four")
		c.send("PUT /d", "eight").is(507, "has 2 of 2 pins")
		c.send("PUT /d", "five").fails(507, full)
		duplicate.do("DELETE " + duplicate.path).is(204)
		u.complete(first).fails(507, full)
		replacing, itsFirst := c.uploadOf("a", "nine", "ten")
		replacing.complete(itsFirst).is(200)
		c.put("b", "a replacement")
		c.usesPins(2)

		c.do("DELETE /a").is(204)
		u.complete(first).is(200)
		c.do("GET /c").shows(200, "four")
		bytes := c.usesPins(2)
		u, _ = c.uploadOf("e", "eleven", "twelve")
		u.do("DELETE " + u.path).is(204)
		if now := c.usesPins(2); now != bytes {
			c.t.Errorf("%s: got %d bytes after an abort, want %d", kind, now, bytes)
		}
		c.send("PUT /d", "eight").fails(507, full)
	}
}

// Uploads that run and end at the same time get exactly the pins of the quota.
func testCompletionsAtOnce(c caller) {
	c = c.withQuota("on-ipfs", `"max_pins":3`)
	var stored atomic.Int32
	var clients sync.WaitGroup
	for i := range 8 {
		key := fmt.Sprint(c.bucket, i)
		clients.Go(func() {
			u, first := c.uploadOf(key, key+"a", key+"b", key+"c")
			var got response
			if i%2 == 0 {
				got = u.complete(first)
			} else {
				got = c.send("PUT /"+key, key)
				u.do("DELETE " + u.path).is(204)
			}
			if got.status == 200 {
				stored.Add(1)
			} else {
				got.is(507, "has 3 of 3 pins")
			}
		})
	}
	clients.Wait()
	if n := stored.Load(); n != 3 {
		c.t.Errorf("got %d objects, want 3", n)
	}
	c.usesPins(3)
}
