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

// roomDoors brings content into a cluster through a peer that has no room for it. Each door returns
// the CID that it has pinned.
type roomDoors struct {
	t            *testing.T
	c            *Cluster
	tight, roomy *Peer
	key          api.S3Key
	name         string // of the object, the site or the file
}

const roomBucket = "room"

type roomDoor struct {
	name string
	pin  func(d roomDoors, content []byte) (cid string, err error)
	file string // the path of the content below the CID
}

func allRoomDoors() []roomDoor {
	return []roomDoor{
		{name: "add", pin: func(d roomDoors, b []byte) (string, error) { return d.tight.Add(b, "") }},
		{name: "add of unknown length", pin: roomDoors.addStream},
		{name: "add of a sharded folder", pin: roomDoors.addSharded, file: "/0"},
		{name: "add, then pin add", pin: roomDoors.addThenPin},
		{name: "block put", pin: roomDoors.putBlock},
		{name: "dag put", pin: roomDoors.putDAG},
		{name: "dag import", pin: roomDoors.importCAR},
		{name: "pin add", pin: roomDoors.pinAdd},
		{name: "pin update", pin: roomDoors.pinUpdate},
		{name: "REST add", pin: roomDoors.restAdd},
		{name: "REST add of a CAR file", pin: roomDoors.restAddCAR},
		{name: "REST pin of a path", pin: roomDoors.restPin},
		{name: "pinning service", pin: roomDoors.requestPin},
		{name: "S3 put", pin: roomDoors.putObject},
		{name: "S3 multipart", pin: roomDoors.putParts},
		{name: "S3 copy", pin: roomDoors.copyObject},
		{name: "S3 form", pin: roomDoors.postObject},
		{name: "publish", pin: roomDoors.publish, file: "/index.html"},
		{name: "console", pin: roomDoors.consoleAdd},
		{name: "adoption of a list", pin: roomDoors.adoptList},
		{name: "adoption of a CAR file", pin: roomDoors.adoptCAR},
	}
}

// elsewhere stores content on another peer, without a pin.
func (d roomDoors) elsewhere(content []byte) string {
	return d.roomy.mustAdd(d.t, content, "pin=false")
}

// cidOf returns the CID of a file without storing it.
func (d roomDoors) cidOf(content []byte, query string) string {
	return d.roomy.mustAdd(d.t, content, "only-hash=true&pin=false&"+query)
}

// carOf returns a CAR file with one block, and its CID.
func carOf(content []byte) (file []byte, root string) {
	block := testkit.RawBlock(multihash.SHA2_256, content)
	return testkit.CAR([]cid.Cid{block.Cid()}, []blocks.Block{block}), block.Cid().String()
}

func (d roomDoors) addStream(content []byte) (string, error) {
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
func (d roomDoors) addSharded(content []byte) (string, error) {
	tree := map[string][]byte{"0": content}
	for i := range 70 {
		tree[fmt.Sprint(i, strings.Repeat("n", 4000))] = []byte(d.name)
	}
	return d.tight.AddTree(tree)
}

// addThenPin lets the peer remove its unpinned blocks in between, as a full one does by itself.
func (d roomDoors) addThenPin(content []byte) (string, error) {
	cid, err := d.tight.Add(content, "pin=false")
	if err != nil {
		return "", err
	}
	d.c.must(nil, d.tight.collect())
	_, err = d.tight.RPC("pin/add", cid, "timeout=30s")
	return cid, err
}

func (d roomDoors) putBlock(content []byte) (string, error) {
	_, cid := carOf(content)
	_, err := d.tight.Upload("block/put?pin=true", content)
	return cid, err
}

func (d roomDoors) putDAG(content []byte) (string, error) {
	return d.tight.putDAG("pin=true&input-codec=raw&store-codec=raw", string(content))
}

func (d roomDoors) importCAR(content []byte) (string, error) {
	file, cid := carOf(content)
	_, err := d.tight.Upload("dag/import", file)
	return cid, err
}

func (d roomDoors) pinAdd(content []byte) (string, error) {
	cid := d.elsewhere(content)
	_, err := d.tight.RPC("pin/add", cid)
	return cid, err
}

func (d roomDoors) pinUpdate(content []byte) (string, error) {
	from, to := d.roomy.mustAdd(d.t, []byte(d.name), ""), d.elsewhere(content)
	_, err := d.tight.RPC("pin/update", from, to)
	return to, err
}

func (d roomDoors) restAdd(content []byte) (string, error) {
	return d.cidOf(content, ""), d.tight.restAdd("stream-channels=false", content)
}

func (d roomDoors) restAddCAR(content []byte) (string, error) {
	file, cid := carOf(content)
	return cid, d.tight.restAdd("format=car&stream-channels=false", file)
}

func (d roomDoors) restPin(content []byte) (string, error) {
	folder := d.site(content)
	_, err := d.tight.Do(http.MethodPost, "/pins/ipfs/"+folder+"/index.html")
	return d.cidOf(content, "cid-version=1"), err
}

// site stores a folder with a page on another peer, without a pin.
func (d roomDoors) site(page []byte) string {
	folder, err := d.roomy.AddTree(map[string][]byte{"index.html": page})
	d.c.must(nil, err)
	d.c.must(d.roomy.RPC("pin/rm", folder))
	return folder
}

func (d roomDoors) requestPin(content []byte) (string, error) {
	cid := d.elsewhere(content)
	_, err := d.tight.RequestPin(cid, d.name)
	return cid, err
}

// objectCID returns the CID of the door's object, unless its upload has failed.
func (d roomDoors) objectCID(failed error) (string, error) {
	if failed != nil {
		return "", failed
	}
	head, err := s3Client(d.tight.S3, d.key).HeadObject(d.t.Context(),
		&s3.HeadObjectInput{Bucket: new(roomBucket), Key: &d.name})
	if err != nil {
		return "", err
	}
	return head.Metadata["cid"], nil
}

func (d roomDoors) putThrough(p *Peer, key string, content []byte) error {
	_, err := s3Client(p.S3, d.key).PutObject(d.t.Context(),
		&s3.PutObjectInput{Bucket: new(roomBucket), Key: &key, Body: bytes.NewReader(content)})
	return err
}

func (d roomDoors) putObject(content []byte) (string, error) {
	return d.objectCID(d.putThrough(d.tight, d.name, content))
}

// putParts sends the part through each of the peers. The second one replaces the first.
func (d roomDoors) putParts(content []byte) (string, error) {
	ctx, bucket, number := d.t.Context(), new(roomBucket), new(int32(1))
	tight := s3Client(d.tight.S3, d.key)
	upload, err := tight.CreateMultipartUpload(ctx,
		&s3.CreateMultipartUploadInput{Bucket: bucket, Key: &d.name})
	if err != nil {
		return "", err
	}
	var part *s3.UploadPartOutput
	for i, p := range []*Peer{d.tight, d.roomy} {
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

func (d roomDoors) copyObject(content []byte) (string, error) {
	d.c.must(nil, d.putThrough(d.roomy, d.name+"-source", content))
	_, err := s3Client(d.tight.S3, d.key).CopyObject(d.t.Context(), &s3.CopyObjectInput{
		Bucket: new(roomBucket), Key: &d.name, CopySource: new(roomBucket + "/" + d.name + "-source")})
	return d.objectCID(err)
}

func (d roomDoors) postObject(content []byte) (string, error) {
	signed, err := s3.NewPresignClient(s3Client(d.tight.S3, d.key)).PresignPostObject(d.t.Context(),
		&s3.PutObjectInput{Bucket: new(roomBucket), Key: &d.name})
	if err != nil {
		return "", err
	}
	return d.objectCID(d.postForm(d.tight.S3+"/"+roomBucket, signed.Values, content))
}

// postForm sends a form with some fields and a file, as a browser does.
func (d roomDoors) postForm(url string, fields map[string]string, content []byte) error {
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

func (d roomDoors) publish(content []byte) (string, error) {
	folder := d.site(content)
	_, err := d.tight.post(d.tight.REST+"/names/"+d.name, fmt.Sprintf(`{"cid":%q}`, folder))
	return folder, err
}

func (d roomDoors) consoleAdd(content []byte) (string, error) {
	return d.cidOf(content, "cid-version=1"), d.postForm(d.tight.API+"/ui/add", nil, content)
}

func (d roomDoors) adoptList(content []byte) (string, error) {
	cid := d.elsewhere(content)
	return cid, d.adopt(api.MoveRequest{List: cid + "\n"})
}

func (d roomDoors) adoptCAR(content []byte) (string, error) {
	file, cid := carOf(content)
	path := filepath.Join(d.t.TempDir(), "content.car")
	d.c.must(nil, os.WriteFile(path, file, 0o600))
	return cid, d.adopt(api.MoveRequest{From: path})
}

func (d roomDoors) adopt(request api.MoveRequest) error {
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
