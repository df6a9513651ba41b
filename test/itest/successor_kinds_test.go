package itest

import (
	"crypto/md5"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/api"
)

// replacement is one way to replace content.
type replacement struct {
	name    string
	create  func(versionedResource) error           // stores the old version
	replace func(versionedResource) error           // replaces it with the new one
	read    func(versionedResource) (string, error) // returns the current version
}

func replacements() []replacement {
	type v = versionedResource
	return []replacement{
		{"S3 put", v.createObject, v.putNew, v.readObject},
		{"S3 put with versioning", v.createVersionedObject, v.putNew, v.readObject},
		{"S3 multipart upload", v.createObject, v.completeUpload, v.readObject},
		{"S3 copy", v.createObject, v.copyObject, v.readObject},
		{"pin update", v.createPin, v.updatePin, v.readPin},
		{"underlay pin update --unpin", v.createPin, v.updatePinByCommand, v.readPin},
		{"name with one version", nameKeeping(1), v.changeName, v.readName},
		{"name with several versions", nameKeeping(5), v.changeName, v.readName},
		{"ipfs name publish", nameKeeping(1), v.publishRecord, v.readName},
		{"pinning request", v.createRequest, v.replaceRequest, v.readPin},
		// This comes last, because it ends with a collection, which removes unpinned uploads.
		{"bucket becomes private", v.createObject, v.makePrivate, v.readPrivate},
	}
}

// versionedResource is a bucket, name or pin with an old and a new version, as one peer serves it.
type versionedResource struct {
	*Peer
	c        *Cluster
	key      api.S3Key
	label    string
	old, new []byte
	timeout  time.Duration // of a command that waits for copies
}

// unpinned stores content on the peer alone.
func (v versionedResource) unpinned(content []byte) string {
	return v.mustAdd(v.c.t, content, "pin=false")
}

func (v versionedResource) cidOf(content []byte) string {
	return v.mustAdd(v.c.t, content, "only-hash=true&pin=false")
}

func (v versionedResource) s3(method, path string, body []byte, headers ...string) (string, error) {
	answer, err := v.signedS3(v.key, method+" /"+v.label+path, body, headers...)
	if err == nil && answer.status != http.StatusOK {
		err = &StatusError{answer.status, answer.body}
	}
	return answer.body, err
}

func (v versionedResource) put(path string, body []byte, headers ...string) error {
	_, err := v.s3(http.MethodPut, path, body, headers...)
	return err
}

func (v versionedResource) createObject() error {
	return errors.Join(v.put("", nil), v.put("/object", v.old))
}

func (v versionedResource) createVersionedObject() error {
	return errors.Join(v.createObject(), v.put("?versioning",
		[]byte("<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>")))
}

func (v versionedResource) putNew() error { return v.put("/object", v.new) }

func (v versionedResource) readObject() (string, error) { return v.s3(http.MethodGet, "/object", nil) }

// putFirst writes new content that replaces nothing. It is committed even without a second copy.
func (v versionedResource) putFirst(path string) {
	if err := v.put(path, v.new); err != nil {
		v.c.t.Logf("%s%s is not acknowledged: %v", v.label, path, err)
	}
}

func (v versionedResource) completeUpload() error {
	begun, err := v.s3(http.MethodPost, "/object?uploads", nil)
	v.c.must(nil, err)
	upload := "/object?uploadId=" + regexp.MustCompile("<UploadId>(.*?)<").FindStringSubmatch(begun)[1]
	v.putFirst(upload + "&partNumber=1")
	_, err = v.s3(http.MethodPost, upload, fmt.Appendf(nil, `<CompleteMultipartUpload><Part>
		<PartNumber>1</PartNumber><ETag>"%x"</ETag></Part></CompleteMultipartUpload>`, md5.Sum(v.new)))
	return err
}

func (v versionedResource) copyObject() error {
	v.putFirst("/source")
	return v.put("/object", nil, "X-Amz-Copy-Source: "+v.label+"/source")
}

// makePrivate returns when the rewrite has met a problem. If it ends instead, makePrivate
// overwrites the private object.
func (v versionedResource) makePrivate() error {
	v.c.must(v.post(v.REST+"/buckets/"+v.label+"/kind?collect=true", `{"kind":"private"}`))
	if change := v.awaitKind(true); change != nil {
		return errors.New(change.Problem)
	}
	return v.putNew()
}

// readPrivate reads the object after its rewrite.
func (v versionedResource) readPrivate() (string, error) {
	v.awaitKind(false)
	return v.readObject()
}

func (v versionedResource) awaitKind(orProblem bool) (change *api.KindChange) {
	Eventually(v.c.t, 2*time.Minute, func() error {
		var b api.Bucket
		err := v.get("/buckets/"+v.label, &b)
		if change = b.Changing; err != nil || change == nil || orProblem && change.Problem != "" {
			return err
		}
		return fmt.Errorf("the bucket is still becoming private: %+v", change)
	})
	return change
}

func (v versionedResource) createPin() error {
	_, err := v.Add(v.old, "")
	return err
}

func (v versionedResource) updatePin() error {
	_, err := v.RPC("pin/update", v.cidOf(v.old), v.unpinned(v.new))
	return err
}

func (v versionedResource) updatePinByCommand() error {
	out := v.c.shell().run("", "--api", v.API, "--timeout", v.timeout.String(), "pin", "update",
		"--unpin", v.cidOf(v.old), v.unpinned(v.new))
	if out.code != 0 {
		return errors.New(out.stderr)
	}
	return nil
}

// readPin reads the old version while that is pinned.
func (v versionedResource) readPin() (string, error) {
	cid := v.cidOf(v.old)
	if _, err := v.Allocation(cid); isStatus(err, http.StatusNotFound) {
		cid = v.cidOf(v.new)
	}
	return v.RPC("cat", cid)
}

func nameKeeping(versions int) func(versionedResource) error {
	return func(v versionedResource) error {
		_, err := v.post(v.REST+"/names/"+v.label,
			fmt.Sprintf(`{"cid":%q,"keep":%d}`, v.unpinned(v.old), versions))
		return err
	}
}

func (v versionedResource) changeName() error {
	_, err := v.post(v.REST+"/names/"+v.label, fmt.Sprintf(`{"cid":%q}`, v.unpinned(v.new)))
	return err
}

func (v versionedResource) publishRecord() error {
	_, err := v.RPC("name/publish", "/ipfs/"+v.unpinned(v.new), "key="+v.label, "allow-offline=true")
	return err
}

func (v versionedResource) readName() (string, error) {
	content, err := v.Fetch("/ipns/" + v.label)
	return string(content), err
}

func (v versionedResource) createRequest() error {
	made, err := v.RequestPin(v.unpinned(v.old), v.label)
	v.c.must(nil, err)
	Eventually(v.c.t, time.Minute, func() error {
		return v.PinnedOn(made.Pin.Cid, len(v.c.running()))
	})
	return nil
}

// replaceRequest waits until the old version is released, or a holder has failed to fetch the new.
func (v versionedResource) replaceRequest() (failure error) {
	list, err := v.PinRequests("name="+v.label, anyStatus)
	v.c.must(nil, err)
	old, next := list.Results[0], v.unpinned(v.new)
	v.c.must(v.post(v.PSA+"/pins/"+old.RequestID, fmt.Sprintf(`{"cid":%q}`, next)))
	Eventually(v.c.t, time.Minute, func() error {
		if _, err := v.Allocation(old.Pin.Cid); isStatus(err, http.StatusNotFound) {
			return nil
		}
		status, err := v.Status(next)
		for _, on := range status.PeerMap {
			if on.Status == clusterapi.TrackerStatusPinError {
				failure = errors.New(on.Error)
				return nil
			}
		}
		return errors.Join(errors.New("the old version is still pinned"), err)
	})
	return failure
}
