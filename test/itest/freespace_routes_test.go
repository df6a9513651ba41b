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
		{name: "add", pin: func(r spillRig, b []byte) (string, error) { return r.tight.Add(b, "") }},
		{name: "add of unknown length", pin: spillRig.addStream},
		{name: "add of a sharded folder", pin: spillRig.addSharded, file: "/0"},
		{name: "add, then pin add", pin: spillRig.addThenPin},
		{name: "block put", pin: spillRig.putBlock},
		{name: "dag put", pin: spillRig.putDAG},
		{name: "dag import", pin: spillRig.importCAR},
		{name: "pin add", pin: spillRig.pinAdd},
		{name: "pin update", pin: spillRig.pinUpdate},
		{name: "REST add", pin: spillRig.restAdd},
		{name: "REST add with a CID profile", pin: spillRig.restAddProfile},
		{name: "REST add of a CAR file", pin: spillRig.restAddCAR},
		{name: "REST pin of a path", pin: spillRig.restPin},
		{name: "pinning service", pin: spillRig.requestPin},
		{name: "upload", pin: spillRig.upload},
		{name: "upload link", pin: spillRig.uploadByLink},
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
func (r spillRig) elsewhere(content []byte) string {
	return r.spacious.mustAdd(r.t, content, "pin=false")
}

// cidOf returns the CID of a file without storing it.
func (r spillRig) cidOf(content []byte, query string) string {
	return r.spacious.mustAdd(r.t, content, "only-hash=true&pin=false&"+query)
}

// carOf returns a CAR file with one block, and its CID.
func carOf(content []byte) (file []byte, root string) {
	block := testkit.RawBlock(multihash.SHA2_256, content)
	return testkit.CAR([]cid.Cid{block.Cid()}, []blocks.Block{block}), block.Cid().String()
}

func (r spillRig) addStream(content []byte) (string, error) {
	body, contentType := FileForm(content)
	req, err := http.NewRequest(http.MethodPost, r.tight.API+"/api/v0/add", io.MultiReader(body))
	if err != nil {
		return "", err
	}
	req.Header.Set("Content-Type", contentType)
	req.Header.Set("Expect", "100-continue")
	return r.cidOf(content, ""), sendAsIs(http.DefaultClient, req)
}

// addSharded adds a folder with so many long names that it takes several blocks.
func (r spillRig) addSharded(content []byte) (string, error) {
	tree := map[string][]byte{"0": content}
	for i := range 70 {
		tree[fmt.Sprint(i, strings.Repeat("n", 4000))] = []byte(r.name)
	}
	return r.tight.AddTree(tree)
}

// addThenPin lets the peer remove its unpinned blocks in between, as a full one does by itself.
func (r spillRig) addThenPin(content []byte) (string, error) {
	cid, err := r.tight.Add(content, "pin=false")
	if err != nil {
		return "", err
	}
	r.c.must(nil, r.tight.collect())
	_, err = r.tight.RPC("pin/add", cid, "timeout=30s")
	return cid, err
}

func (r spillRig) putBlock(content []byte) (string, error) {
	_, cid := carOf(content)
	_, err := r.tight.Upload("block/put?pin=true", content)
	return cid, err
}

func (r spillRig) putDAG(content []byte) (string, error) {
	return r.tight.putDAG("pin=true&input-codec=raw&store-codec=raw", string(content))
}

func (r spillRig) importCAR(content []byte) (string, error) {
	file, cid := carOf(content)
	_, err := r.tight.Upload("dag/import", file)
	return cid, err
}

func (r spillRig) pinAdd(content []byte) (string, error) {
	cid := r.elsewhere(content)
	_, err := r.tight.RPC("pin/add", cid)
	return cid, err
}

func (r spillRig) pinUpdate(content []byte) (string, error) {
	from, to := r.spacious.mustAdd(r.t, []byte(r.name), ""), r.elsewhere(content)
	_, err := r.tight.RPC("pin/update", from, to)
	return to, err
}

func (r spillRig) restAdd(content []byte) (string, error) {
	return r.cidOf(content, ""), r.tight.restAdd("stream-channels=false", content)
}

func (r spillRig) restAddProfile(content []byte) (string, error) {
	return r.cidOf(content, "cid-version=1&chunker=size-1048576"),
		r.tight.restAdd("cid-profile=unixfs-v1-2025&stream-channels=false", content)
}

func (r spillRig) restAddCAR(content []byte) (string, error) {
	file, cid := carOf(content)
	return cid, r.tight.restAdd("format=car&stream-channels=false", file)
}

func (r spillRig) restPin(content []byte) (string, error) {
	folder := r.site(content)
	_, err := r.tight.Do(http.MethodPost, "/pins/ipfs/"+folder+"/index.html")
	return r.cidOf(content, "cid-version=1"), err
}

// site stores a folder with a page on another peer, without a pin.
func (r spillRig) site(page []byte) string {
	folder, err := r.spacious.AddTree(map[string][]byte{"index.html": page})
	r.c.must(nil, err)
	r.c.must(r.spacious.RPC("pin/rm", folder))
	return folder
}

func (r spillRig) requestPin(content []byte) (string, error) {
	cid := r.elsewhere(content)
	_, err := r.tight.RequestPin(cid, r.name)
	return cid, err
}

func (r spillRig) upload(content []byte) (string, error) {
	return testkit.BlockCID(string(content)), r.tight.UploadRequest(r.name, content)
}

func (r spillRig) uploadByLink(content []byte) (string, error) {
	link, err := r.tight.UploadLink("{}")
	if err != nil {
		return "", err
	}
	made, err := r.tight.UploadByLink(link, r.name, content)
	return made.Pin.Cid, err
}

// objectCID returns the CID of the route's object, unless its upload has failed.
func (r spillRig) objectCID(failed error) (string, error) {
	if failed != nil {
		return "", failed
	}
	head, err := s3Client(r.tight.S3, r.key).HeadObject(r.t.Context(),
		&s3.HeadObjectInput{Bucket: new(spillBucket), Key: &r.name})
	if err != nil {
		return "", err
	}
	return head.Metadata["cid"], nil
}

func (r spillRig) putThrough(p *Peer, key string, content []byte) error {
	_, err := s3Client(p.S3, r.key).PutObject(r.t.Context(),
		&s3.PutObjectInput{Bucket: new(spillBucket), Key: &key, Body: bytes.NewReader(content)})
	return err
}

func (r spillRig) putObject(content []byte) (string, error) {
	return r.objectCID(r.putThrough(r.tight, r.name, content))
}

// putParts sends the part through each of the peers. The second one replaces the first.
func (r spillRig) putParts(content []byte) (string, error) {
	ctx, bucket, number := r.t.Context(), new(spillBucket), new(int32(1))
	tight := s3Client(r.tight.S3, r.key)
	upload, err := tight.CreateMultipartUpload(ctx,
		&s3.CreateMultipartUploadInput{Bucket: bucket, Key: &r.name})
	if err != nil {
		return "", err
	}
	var part *s3.UploadPartOutput
	for i, p := range []*Peer{r.tight, r.spacious} {
		part, err = s3Client(p.S3, r.key).UploadPart(ctx, &s3.UploadPartInput{Bucket: bucket,
			Key: &r.name, UploadId: upload.UploadId, PartNumber: number,
			Body: bytes.NewReader(content[1-i:])})
		if err != nil {
			return "", err
		}
	}
	_, err = tight.CompleteMultipartUpload(ctx, &s3.CompleteMultipartUploadInput{Bucket: bucket,
		Key: &r.name, UploadId: upload.UploadId, MultipartUpload: &types.CompletedMultipartUpload{
			Parts: []types.CompletedPart{{PartNumber: number, ETag: part.ETag}}}})
	return r.objectCID(err)
}

func (r spillRig) copyObject(content []byte) (string, error) {
	r.c.must(nil, r.putThrough(r.spacious, r.name+"-source", content))
	_, err := s3Client(r.tight.S3, r.key).CopyObject(r.t.Context(), &s3.CopyObjectInput{
		Bucket: new(spillBucket), Key: &r.name, CopySource: new(spillBucket + "/" + r.name + "-source")})
	return r.objectCID(err)
}

func (r spillRig) postObject(content []byte) (string, error) {
	signed, err := s3.NewPresignClient(s3Client(r.tight.S3, r.key)).PresignPostObject(r.t.Context(),
		&s3.PutObjectInput{Bucket: new(spillBucket), Key: &r.name})
	if err != nil {
		return "", err
	}
	return r.objectCID(r.postForm(r.tight.S3+"/"+spillBucket, signed.Values, content))
}

// postForm sends a form with some fields and a file, as a browser does.
func (r spillRig) postForm(url string, fields map[string]string, content []byte) error {
	var body bytes.Buffer
	form := multipart.NewWriter(&body) // writes to a buffer do not fail
	for name, value := range fields {
		_ = form.WriteField(name, value)
	}
	file, _ := form.CreateFormFile("file", r.name)
	_, _ = file.Write(content)
	_ = form.Close()
	_, err := r.tight.send(http.MethodPost, url, &body, form.FormDataContentType())
	return err
}

func (r spillRig) publish(content []byte) (string, error) {
	folder := r.site(content)
	_, err := r.tight.post(r.tight.REST+"/names/"+r.name, fmt.Sprintf(`{"cid":%q}`, folder))
	return folder, err
}

func (r spillRig) consoleAdd(content []byte) (string, error) {
	return r.cidOf(content, "cid-version=1"), r.postForm(r.tight.API+"/ui/add", nil, content)
}

func (r spillRig) adoptList(content []byte) (string, error) {
	cid := r.elsewhere(content)
	return cid, r.adopt(api.MoveRequest{List: cid + "\n"})
}

func (r spillRig) adoptCAR(content []byte) (string, error) {
	file, cid := carOf(content)
	path := filepath.Join(r.t.TempDir(), "content.car")
	r.c.must(nil, os.WriteFile(path, file, 0o600))
	return cid, r.adopt(api.MoveRequest{From: path})
}

func (r spillRig) adopt(request api.MoveRequest) error {
	body, err := json.Marshal(request)
	if err != nil {
		return err
	}
	var status api.MoveStatus
	r.tight.postFor(r.t, r.tight.REST+"/moves", string(body), &status)
	Eventually(r.t, time.Minute, func() error {
		if err := r.tight.get("/moves/"+status.ID, &status); err != nil || status.Ended() {
			return err
		}
		return errors.New("the adoption is " + status.State)
	})
	if status.State != api.MoveDone || status.Pins != 1 {
		return errors.New(cmp.Or(status.Error, strings.Join(status.Notes, "; "), "nothing was pinned"))
	}
	return nil
}
