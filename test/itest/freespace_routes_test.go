package itest

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"mime/multipart"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/multiformats/go-multihash"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/test/testkit"
)

// spillRig brings content into a cluster through a peer that has no space for it. Each route
// returns the CID that it has pinned.
type spillRig struct {
	t               *testing.T
	c               *Cluster
	tight, spacious *Peer
	key             api.S3Key
	name            string // of the object, the site or the file
}

const spillBucket = "room"

type spillRoute struct {
	name string
	pin  func(d spillRig, content []byte) (cid string, err error)
	file string // the path of the content below the CID
}

func spillRoutes() []spillRoute {
	return []spillRoute{
		{name: "add", pin: func(d spillRig, b []byte) (string, error) { return d.tight.Add(b, "") }},
		{name: "add of unknown length", pin: spillRig.addStream},
		{name: "add of a sharded folder", pin: spillRig.addSharded, file: "/0"},
		{name: "add, then pin add", pin: spillRig.addThenPin},
		{name: "block put", pin: spillRig.putBlock},
		{name: "dag put", pin: spillRig.putDAG},
		{name: "dag import", pin: spillRig.importCAR},
		{name: "pin add", pin: spillRig.pinAdd},
		{name: "pin update", pin: spillRig.pinUpdate},
		{name: "REST add", pin: spillRig.restAdd},
		{name: "REST add of a CAR file", pin: spillRig.restAddCAR},
		{name: "REST pin of a path", pin: spillRig.restPin},
		{name: "pinning service", pin: spillRig.requestPin},
		{name: "S3 put", pin: spillRig.putObject},
		{name: "S3 multipart", pin: spillRig.putParts},
		{name: "S3 copy", pin: spillRig.copyObject},
		{name: "S3 form", pin: spillRig.postObject},
		{name: "publish", pin: spillRig.publish, file: "/index.html"},
		{name: "console", pin: spillRig.consoleAdd},
		{name: "adoption of a list", pin: spillRig.adoptList},
		{name: "adoption of a CAR file", pin: spillRig.adoptCAR},
	}
}

// elsewhere stores content on another peer, without a pin.
func (d spillRig) elsewhere(content []byte) string {
	return d.spacious.mustAdd(d.t, content, "pin=false")
}

// cidOf returns the CID of a file without storing it.
func (d spillRig) cidOf(content []byte, query string) string {
	return d.spacious.mustAdd(d.t, content, "only-hash=true&pin=false&"+query)
}

// carOf returns a CAR file with one block, and its CID.
func carOf(content []byte) (file []byte, root string) {
	block := testkit.RawBlock(multihash.SHA2_256, content)
	return testkit.CAR([]cid.Cid{block.Cid()}, []blocks.Block{block}), block.Cid().String()
}

func (d spillRig) addStream(content []byte) (string, error) {
	body, contentType := FileForm(content)
	req, err := http.NewRequest(http.MethodPost, d.tight.API+"/api/v0/add", io.MultiReader(body))
	if err != nil {
		return "", err
	}
	req.Header.Set("Content-Type", contentType)
	req.Header.Set("Expect", "100-continue")
	return d.cidOf(content, ""), sendAsIs(req)
}

// addSharded adds a folder with so many long names that it takes several blocks.
func (d spillRig) addSharded(content []byte) (string, error) {
	tree := map[string][]byte{"0": content}
	for i := range 70 {
		tree[fmt.Sprint(i, strings.Repeat("n", 4000))] = []byte(d.name)
	}
	return d.tight.AddTree(tree)
}

// addThenPin lets the peer remove its unpinned blocks in between, as a full one does by itself.
func (d spillRig) addThenPin(content []byte) (string, error) {
	cid, err := d.tight.Add(content, "pin=false")
	if err != nil {
		return "", err
	}
	d.c.must(nil, d.tight.collect())
	_, err = d.tight.RPC("pin/add", cid, "timeout=30s")
	return cid, err
}

func (d spillRig) putBlock(content []byte) (string, error) {
	_, cid := carOf(content)
	_, err := d.tight.Upload("block/put?pin=true", content)
	return cid, err
}

func (d spillRig) putDAG(content []byte) (string, error) {
	return d.tight.putDAG("pin=true&input-codec=raw&store-codec=raw", string(content))
}

func (d spillRig) importCAR(content []byte) (string, error) {
	file, cid := carOf(content)
	_, err := d.tight.Upload("dag/import", file)
	return cid, err
}

func (d spillRig) pinAdd(content []byte) (string, error) {
	cid := d.elsewhere(content)
	_, err := d.tight.RPC("pin/add", cid)
	return cid, err
}

func (d spillRig) pinUpdate(content []byte) (string, error) {
	from, to := d.spacious.mustAdd(d.t, []byte(d.name), ""), d.elsewhere(content)
	_, err := d.tight.RPC("pin/update", from, to)
	return to, err
}

func (d spillRig) restAdd(content []byte) (string, error) {
	return d.cidOf(content, ""), d.tight.restAdd("stream-channels=false", content)
}

func (d spillRig) restAddCAR(content []byte) (string, error) {
	file, cid := carOf(content)
	return cid, d.tight.restAdd("format=car&stream-channels=false", file)
}

func (d spillRig) restPin(content []byte) (string, error) {
	folder := d.site(content)
	_, err := d.tight.Do(http.MethodPost, "/pins/ipfs/"+folder+"/index.html")
	return d.cidOf(content, "cid-version=1"), err
}

// site stores a folder with a page on another peer, without a pin.
func (d spillRig) site(page []byte) string {
	folder, err := d.spacious.AddTree(map[string][]byte{"index.html": page})
	d.c.must(nil, err)
	d.c.must(d.spacious.RPC("pin/rm", folder))
	return folder
}

func (d spillRig) requestPin(content []byte) (string, error) {
	cid := d.elsewhere(content)
	_, err := d.tight.RequestPin(cid, d.name)
	return cid, err
}

// objectCID returns the CID of the route's object, unless its upload has failed.
func (d spillRig) objectCID(failed error) (string, error) {
	if failed != nil {
		return "", failed
	}
	head, err := s3Client(d.tight.S3, d.key).HeadObject(d.t.Context(),
		&s3.HeadObjectInput{Bucket: new(spillBucket), Key: &d.name})
	if err != nil {
		return "", err
	}
	return head.Metadata["cid"], nil
}

func (d spillRig) putThrough(p *Peer, key string, content []byte) error {
	_, err := s3Client(p.S3, d.key).PutObject(d.t.Context(),
		&s3.PutObjectInput{Bucket: new(spillBucket), Key: &key, Body: bytes.NewReader(content)})
	return err
}

func (d spillRig) putObject(content []byte) (string, error) {
	return d.objectCID(d.putThrough(d.tight, d.name, content))
}

// putParts sends the part through each of the peers. The second one replaces the first.
func (d spillRig) putParts(content []byte) (string, error) {
	ctx, bucket, number := d.t.Context(), new(spillBucket), new(int32(1))
	tight := s3Client(d.tight.S3, d.key)
	upload, err := tight.CreateMultipartUpload(ctx,
		&s3.CreateMultipartUploadInput{Bucket: bucket, Key: &d.name})
	if err != nil {
		return "", err
	}
	var part *s3.UploadPartOutput
	for i, p := range []*Peer{d.tight, d.spacious} {
		part, err = s3Client(p.S3, d.key).UploadPart(ctx, &s3.UploadPartInput{Bucket: bucket,
			Key: &d.name, UploadId: upload.UploadId, PartNumber: number,
			Body: bytes.NewReader(content[1-i:])})
		if err != nil {
			return "", err
		}
	}
	_, err = tight.CompleteMultipartUpload(ctx, &s3.CompleteMultipartUploadInput{Bucket: bucket,
		Key: &d.name, UploadId: upload.UploadId, MultipartUpload: &types.CompletedMultipartUpload{
			Parts: []types.CompletedPart{{PartNumber: number, ETag: part.ETag}}}})
	return d.objectCID(err)
}

func (d spillRig) copyObject(content []byte) (string, error) {
	d.c.must(nil, d.putThrough(d.spacious, d.name+"-source", content))
	_, err := s3Client(d.tight.S3, d.key).CopyObject(d.t.Context(), &s3.CopyObjectInput{
		Bucket: new(spillBucket), Key: &d.name, CopySource: new(spillBucket + "/" + d.name + "-source")})
	return d.objectCID(err)
}

func (d spillRig) postObject(content []byte) (string, error) {
	signed, err := s3.NewPresignClient(s3Client(d.tight.S3, d.key)).PresignPostObject(d.t.Context(),
		&s3.PutObjectInput{Bucket: new(spillBucket), Key: &d.name})
	if err != nil {
		return "", err
	}
	return d.objectCID(d.postForm(d.tight.S3+"/"+spillBucket, signed.Values, content))
}

// postForm sends a form with some fields and a file, as a browser does.
func (d spillRig) postForm(url string, fields map[string]string, content []byte) error {
	var body bytes.Buffer
	form := multipart.NewWriter(&body) // writes to a buffer do not fail
	for name, value := range fields {
		_ = form.WriteField(name, value)
	}
	file, _ := form.CreateFormFile("file", d.name)
	_, _ = file.Write(content)
	_ = form.Close()
	_, err := d.tight.send(http.MethodPost, url, &body, form.FormDataContentType())
	return err
}

func (d spillRig) publish(content []byte) (string, error) {
	folder := d.site(content)
	_, err := d.tight.post(d.tight.REST+"/names/"+d.name, fmt.Sprintf(`{"cid":%q}`, folder))
	return folder, err
}

func (d spillRig) consoleAdd(content []byte) (string, error) {
	return d.cidOf(content, "cid-version=1"), d.postForm(d.tight.API+"/ui/add", nil, content)
}

func (d spillRig) adoptList(content []byte) (string, error) {
	cid := d.elsewhere(content)
	return cid, d.adopt(api.MoveRequest{List: cid + "\n"})
}

func (d spillRig) adoptCAR(content []byte) (string, error) {
	file, cid := carOf(content)
	path := filepath.Join(d.t.TempDir(), "content.car")
	d.c.must(nil, os.WriteFile(path, file, 0o600))
	return cid, d.adopt(api.MoveRequest{From: path})
}

func (d spillRig) adopt(request api.MoveRequest) error {
	body, err := json.Marshal(request)
	if err != nil {
		return err
	}
	var status api.MoveStatus
	d.tight.postFor(d.t, d.tight.REST+"/moves", string(body), &status)
	Eventually(d.t, time.Minute, func() error {
		if err := d.tight.get("/moves/"+status.ID, &status); err != nil || status.Ended() {
			return err
		}
		return errors.New("the adoption is " + status.State)
	})
	if status.State != api.MoveDone || status.Pins != 1 {
		return errors.New(cmp.Or(status.Error, strings.Join(status.Notes, "; "), "nothing was pinned"))
	}
	return nil
}
