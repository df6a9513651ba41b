package s3

import (
	"io"
	"maps"
	"strings"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/test/testkit"
)

func testExport(c caller) {
	headers := []string{"Content-Type: text/plain", "Cache-Control: no-cache", "X-Amz-Meta-Of: ann"}
	u := c.beginUpload("a", append(headers, "X-Amz-Tagging: k=v%20w&l=x")...)
	u.sendPart(1, hello).is(200)
	u.complete(partElement(1, helloTag)).is(200)
	tag := c.do("HEAD /a").header.Get("Etag")

	exporter, account := Exporter{c.Buckets()}, c.stored().Account
	asAnn := authz.WithOwner(c.t.Context(), authz.Owner{Name: account, Confined: true})
	var pin clusterapi.PinOptions
	testkit.Must(c.t, exporter.EachObject(asAnn, func(o ExportedObject, err error) error {
		if o.Options.Name == "s3://export/a" && o.Account == account && o.Cid == helloCID {
			pin = o.Options
		}
		return err
	}))
	want := map[string]string{"etag": strings.Trim(tag, `"`), "content-type": "text/plain",
		"cache-control": "no-cache", "x-amz-meta-of": "ann", "x-amz-tagging": "k=v+w&l=x"}
	if !maps.Equal(pin.Metadata, want) {
		c.t.Fatalf("got the headers %q, want %q", pin.Metadata, want)
	}

	c.bucket, pin.Name = "adopted", "s3://adopted/b"
	adopt := func(content io.Reader, want bool) {
		c.t.Helper()
		found, err := exporter.AdoptObject(asAnn, ExportedObject{Options: pin}, content)
		if err != nil || found == Current != want {
			c.t.Errorf("adopt: got %d, %v, want that it is known: %t", found, err, want)
		}
	}
	adopt(nil, false)
	c.do("HEAD").is(404)
	c.withNewBucket("") // on IPFS
	adopt(strings.NewReader(hello), false)
	adopt(strings.NewReader(hello), true)
	adopt(nil, true)
	c.do("GET /b").shows(200, hello).is(200, headers...).is(200, "Etag: "+tag)
	c.do("GET /b?tagging").lists("Key|Value", "k v w l x")

	asBob := authz.WithOwner(c.t.Context(), authz.Owner{Name: "bob", Confined: true})
	object := ExportedObject{Options: pin}
	if _, err := exporter.AdoptObject(asBob, object, strings.NewReader(hello)); err == nil {
		c.t.Error("an object was adopted into the bucket of another account")
	}
	c.put("b", "newer")
	if _, err := exporter.AdoptObject(asAnn, object, strings.NewReader(hello)); err == nil {
		c.t.Error("an adoption over other content succeeded")
	}
	c.do("GET /b").shows(200, "newer")

	object.Options.Name = "s3://adopted-new/b"
	_, err := exporter.AdoptObject(asAnn, object, strings.NewReader(hello))
	testkit.Must(c.t, err)
	c.do("HEAD //adopted-new/b").hidesCid()

	c.privatize()
	testkit.Must(c.t, exporter.EachObject(asAnn, func(o ExportedObject, err error) error {
		if o.Options.Name == "s3://adopted/b" {
			pin = o.Options
		}
		return err
	}))
	if o := c.storedObject("b"); !o.IsPrivate() { // another test may have done the leader's work
		if listed, err := Redact(pin); err == nil {
			c.t.Errorf("plaintext of a private bucket is exported as %+v", listed)
		}
	}
}
