package itest

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/s3"

	"github.com/underlay/underlay/api"
)

// edgeRoute is one way to store content through a peer.
type edgeRoute struct {
	name string
	// write returns the root of the content once the peer has called it safe.
	write    func(p *Peer, content []byte) (root string, err error)
	path     string // of the content below the root
	unpinned bool   // the root has no pin
}

// routes lists the ways to store content.
func (c edgeCluster) routes() []edgeRoute {
	return []edgeRoute{
		{name: "add", write: func(p *Peer, content []byte) (string, error) {
			return p.Add(content, "")
		}},
		{name: "REST add", write: restRoute("")},
		{name: "REST add with two copies", write: restRoute("replication=2")},
		{name: "REST add with 1 to 5 copies", write: restRoute("replication-min=1&replication-max=5")},
		{name: "block put", write: func(p *Peer, content []byte) (string, error) {
			answer, err := p.Upload("block/put?pin=true", content)
			return textField(answer, "Key", err)
		}},
		{name: "pin add", write: staged(func(p *Peer, root string) error {
			_, err := p.RPC("pin/add", root)
			return err
		})},
		{name: "pin update", write: staged(func(p *Peer, root string) error {
			_, err := p.RPC("pin/update", c.everywhere, root, "unpin=false")
			return err
		})},
		{name: "dag import", write: staged(func(p *Peer, root string) error {
			car, err := p.RPC("dag/export", root)
			if err != nil {
				return err
			}
			_, err = p.Upload("dag/import?pin-roots=true", []byte(car))
			return err
		})},
		{name: "pinning service", write: staged(c.requestPin)},
		{name: "publish", path: "/page", write: publishRoute},
		{name: "files write", unpinned: true, write: c.filesRoute},
		{name: "S3 put", write: c.s3Route()},
	}
}

// textField returns a field of the JSON object in a response, or the error of its request.
func textField(answer []byte, name string, err error) (string, error) {
	if err != nil {
		return "", err
	}
	var fields map[string]any
	if err := json.Unmarshal(answer, &fields); err != nil {
		return "", err
	}
	return fmt.Sprint(fields[name]), nil
}

func restRoute(query string) func(*Peer, []byte) (string, error) {
	return func(p *Peer, content []byte) (string, error) {
		body, contentType := FileForm(content)
		answer, err := p.send(http.MethodPost, "/add?"+query, body, contentType)
		return textField(answer, "cid", err)
	}
}

// staged returns the route that uploads content without a pin, and then calls keep.
func staged(keep func(p *Peer, root string) error) func(*Peer, []byte) (string, error) {
	return func(p *Peer, content []byte) (string, error) {
		root, err := p.Add(content, "pin=false")
		if err != nil {
			return "", err
		}
		return root, keep(p, root)
	}
}

func (c edgeCluster) requestPin(p *Peer, root string) error {
	request, err := p.RequestPin(root, "door")
	if err != nil {
		return err
	}
	Eventually(c.t, time.Minute, func() error {
		now, err := p.PinRequest(request.RequestID)
		if err == nil && now.Status != "pinned" {
			err = fmt.Errorf("the request is %s", now.Status)
		}
		return err
	})
	return nil
}

func publishRoute(p *Peer, content []byte) (string, error) {
	root, err := p.AddTree(map[string][]byte{"page": content})
	if err != nil {
		return "", err
	}
	if _, err := p.post("/names/door", fmt.Sprintf(`{"cid": %q}`, root)); err != nil {
		return "", err
	}
	_, err = p.RPC("pin/rm", root) // the name's claim remains
	return root, err
}

func (c edgeCluster) filesRoute(p *Peer, content []byte) (string, error) {
	path := "/through-" + p.Name
	if err := p.WriteFile(path, content); err != nil {
		return "", err
	}
	return c.fileCID(path), nil
}

func (c edgeCluster) s3Route() func(*Peer, []byte) (string, error) {
	var key api.S3Key
	c.stores[0].postFor(c.t, "/access/s3keys", `{"kind": "on-ipfs"}`, &key)
	ctx, bucket := c.t.Context(), new("door")
	c.must(s3Client(c.edge.S3, key).CreateBucket(ctx, &s3.CreateBucketInput{Bucket: bucket}))
	return func(p *Peer, content []byte) (string, error) {
		client := s3Client(p.S3, key)
		_, err := client.PutObject(ctx, &s3.PutObjectInput{Bucket: bucket, Key: &p.Name,
			Body: bytes.NewReader(content)})
		if err != nil {
			return "", err
		}
		object, err := client.HeadObject(ctx, &s3.HeadObjectInput{Bucket: bucket, Key: &p.Name})
		if err != nil {
			return "", err
		}
		return object.Metadata["cid"], nil
	}
}
