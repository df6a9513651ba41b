package itest

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/s3"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/storetest"
)

// bucketUse counts the requests to a bucket.
type bucketUse struct {
	all, puts   int
	gets, bytes int // of ranges
	most        int // ranges that were requested at the same time
}

// bucketWatch delays, counts and refuses the requests to a bucket.
type bucketWatch struct {
	mu      sync.Mutex
	delay   time.Duration
	down    bool
	running int
	use     bucketUse
}

func (w *bucketWatch) set(delay time.Duration, down bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.delay, w.down = delay, down
}

// take returns the use since the last call.
func (w *bucketWatch) take() (use bucketUse) {
	w.mu.Lock()
	defer w.mu.Unlock()
	use, w.use = w.use, bucketUse{}
	return use
}

// peek is take, but keeps counting.
func (w *bucketWatch) peek() bucketUse {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.use
}

// intercept is a storetest.Hook.
func (w *bucketWatch) intercept(out http.ResponseWriter, r *http.Request) (answered bool) {
	var first, last, ranges int
	w.mu.Lock()
	w.use.all++
	if r.Method == http.MethodPut {
		w.use.puts++
	}
	if _, err := fmt.Sscanf(r.Header.Get("Range"), "bytes=%d-%d", &first, &last); err == nil {
		ranges = 1
		w.use.gets, w.use.bytes = w.use.gets+1, w.use.bytes+last-first+1
	}
	w.running += ranges
	w.use.most = max(w.use.most, w.running)
	delay, down := w.delay, w.down
	w.mu.Unlock()
	syncs.Sleep(r.Context(), delay)
	w.mu.Lock()
	w.running -= ranges
	w.mu.Unlock()
	if down {
		storetest.Refusal{Status: http.StatusForbidden, Code: "AccessDenied"}.Write(out)
	}
	return down
}

// awaitUploads waits until a peer has uploaded its full packs, and has deleted the older files.
func (p *Peer) awaitUploads(t testing.TB) api.ColdVitals {
	t.Helper()
	return p.awaitCold(t, "the full packs are uploaded", func(v api.ColdVitals) bool {
		return !v.Listed.IsZero() && v.Doubt == "" && v.Failure == "" && v.Waiting == 0 &&
			v.DiskUsed <= v.DiskMax*3/4
	})
}

// awaitLastDeletion waits until a peer has stopped deleting the files of uploaded packs. Each
// deletion reads a block from the bucket.
func (p *Peer) awaitLastDeletion(t testing.TB) {
	t.Helper()
	used := p.awaitUploads(t).DiskUsed
	Eventually(t, coldWait, func() error {
		before := used
		if used = p.awaitUploads(t).DiskUsed; used < before {
			return fmt.Errorf("%s is still deleting files: %d bytes, then %d", p.Name, before, used)
		}
		return nil
	})
}

// coldReaders is two peers. Only the holder has the content, and most of it only in the bucket.
type coldReaders struct {
	*Cluster
	holder, other *Peer
	watch         *bucketWatch
	key           api.S3Key
}

// startHolder starts the peers with settings, and drains the other one.
func startHolder(t testing.TB, pace ColdPace, watch *bucketWatch, settings string) coldReaders {
	cluster := StartCold(t, pace, "--peers=2", "--copies=1", "--config", settingsFile(t, settings))
	c := coldReaders{Cluster: cluster, holder: cluster.Peers[0], other: cluster.Peers[1],
		watch: watch}
	c.shell().must("peers", "drain", "--api", c.holder.API, c.other.Name)
	c.holder.awaitUploads(t)
	return c
}

// askForSecondCopy makes the other peer fetch a pin.
func (c coldReaders) askForSecondCopy(cid string) {
	c.shell().must("peers", "drain", "--cancel", "--api", c.holder.API, c.other.Name)
	Eventually(c.t, time.Minute, func() error {
		_, err := c.holder.post("/pins/"+cid+"?replication=2", "")
		return err
	})
}

func (c *coldReaders) addObject(t testing.TB, content io.ReadSeeker) {
	c.holder.postFor(t, "/access/s3keys", `{"scopes": ["admin"], "kind": "on-ipfs"}`, &c.key)
	client := s3Client(c.holder.S3, c.key)
	c.must(client.CreateBucket(t.Context(), &s3.CreateBucketInput{Bucket: new("cold")}))
	c.must(client.PutObject(t.Context(),
		&s3.PutObjectInput{Bucket: new("cold"), Key: new("object"), Body: content}))
}

func (c coldReaders) openObject(p *Peer) (io.ReadCloser, error) {
	object, err := s3Client(p.S3, c.key).GetObject(c.t.Context(),
		&s3.GetObjectInput{Bucket: new("cold"), Key: new("object")},
		func(o *s3.Options) { o.RetryMaxAttempts = 1 })
	if err != nil {
		return nil, err
	}
	return object.Body, nil
}

const (
	readSize  = 4 << 20 // of each large file of TestColdReaders
	tinyFiles = 220
)

// coldFiles are the CIDs of cold content. Visitors fill the cache, so each needs a file of its own.
type coldFiles struct {
	shared, leaf, small, tiny string
	forVisitors               []string
	forGet, oneBlock, toLose  string
	bucket                    *storetest.Store
	outputs                   map[string]string // of linkCommands, from before shared was cold
}

func startColdReaders(t *testing.T) (c coldReaders, files coldFiles) {
	bucket, watch := storetest.Start(t, storetest.AWS()), new(bucketWatch)
	bucket.Intercept(watch.intercept)
	c = startHolder(t, ColdPace{Round: 24 * time.Hour, PackSize: 1 << 20}, watch, fmt.Sprintf(
		"storage: {max: 16MiB, cold: s3://%s/cold, s3_endpoint: %s, s3_key: %s, s3_secret: %s}\n"+
			"backup: {to: %s}", storetest.Bucket, bucket.URL, storetest.Key, storetest.Secret,
		t.TempDir()))
	add := func(size int, query string) string {
		return c.holder.mustAdd(t, testkit.RandomBytes(size), query)
	}
	files.shared = add(readSize, "")
	refs, err := c.holder.RPC("refs", files.shared, "encoding=text")
	testkit.Must(t, err)
	files.leaf = strings.Fields(refs)[0]
	files.outputs = make(map[string]string)
	for _, command := range linkCommands(files) {
		files.outputs[command], err = c.holder.rpcLine(command)
		testkit.Must(t, err)
	}
	files.forGet = add(readSize, "cid-version=1")
	files.small = add(1000, "cid-version=1")
	files.bucket, files.oneBlock, files.toLose = bucket, add(1000, ""), add(1000, "")
	for range 4 {
		files.forVisitors = append(files.forVisitors, add(readSize, "cid-version=1"))
	}
	addFolder := func(entries, size int) string {
		tree := make(map[string][]byte)
		for i := range entries {
			tree[fmt.Sprint(i)] = testkit.RandomBytes(size)
		}
		folder, err := c.holder.AddTree(tree)
		testkit.Must(t, err)
		return folder
	}
	files.forVisitors = append(files.forVisitors, addFolder(8, readSize/8))
	files.tiny = addFolder(tinyFiles, 100)
	c.addObject(t, bytes.NewReader(testkit.RandomBytes(readSize)))
	add(12<<20, "") // pushes the others off the disk, of which awaitUploads allows three quarters
	c.holder.awaitLastDeletion(t)
	return c, files
}

func TestColdReaders(t *testing.T) {
	t.Parallel()
	c, files := startColdReaders(t)
	t.Run("links need no leaves", func(t *testing.T) { c.checkLinkRequests(t, files) })
	t.Run("the root is no placeholder", func(t *testing.T) { c.checkRootIsWhole(t, files) })
	t.Run("a failed read is no absence", func(t *testing.T) {
		c.watch.set(0, true)
		defer c.watch.set(0, false)
		for _, p := range []*Peer{c.holder, c.other} {
			c.checkRefusals(t, p, files)
		}
		c.checkJobsFail(t, files)
	})
	t.Run("requests", func(t *testing.T) {
		c.watch.set(100*time.Millisecond, false)
		defer c.watch.set(0, false)
		c.checkRequests(t, files)
	})
	t.Run("anonymous visitors get 100 small blocks a second", func(t *testing.T) {
		began := time.Now()
		c.must(c.holder.Fetch("/ipfs/" + files.tiny + "?format=car"))
		if took := time.Since(began); took < time.Second {
			t.Errorf("%d blocks took %s", tinyFiles, took)
		}
	})
	t.Run("a missing leaf is found", func(t *testing.T) { c.checkMissingLeaf(t, files) })
}

func (c coldReaders) checkRefusals(t *testing.T, p *Peer, files coldFiles) {
	for _, request := range []string{files.shared, files.small, files.leaf + "?format=raw",
		files.small + "?format=car", files.small + "?format=tar", files.small + " only-if-cached"} {
		path, cached, _ := strings.Cut(request, " ")
		r, _ := http.NewRequest(http.MethodGet, p.Gateway+"/ipfs/"+path, nil)
		r.Header.Set("Cache-Control", cached)
		response, err := http.DefaultClient.Do(r)
		testkit.Must(t, err)
		_, err = ReadResponse(response)
		if !isStatus(err, http.StatusServiceUnavailable) || strings.Contains(err.Error(), "s3://") ||
			response.Header.Get("Cache-Control") != "no-store" {
			t.Errorf("%s, gateway, %s: got %v with %v", p.Name, request, err, response.Header)
		}
	}
	for _, format := range []string{"car", "tar"} { // these responses have begun
		if _, err := p.Fetch("/ipfs/" + files.shared + "?format=" + format); err == nil ||
			isStatus(err, http.StatusNotFound) {
			t.Errorf("%s, gateway, %s: got %v", p.Name, format, err)
		}
	}
	for _, command := range [][]string{{"cat", files.shared}, {"cat", files.small},
		{"get", files.shared}, {"dag/export", files.shared}, {"dag/get", files.leaf},
		{"block/get", files.leaf}, {"block/get", files.leaf, "offline=true"},
		{"cat", files.small, "offline=true"}, {"files/stat", "/ipfs/" + files.small}} {
		out, err := p.RPC(command[0], command[1:]...)
		if text := fmt.Sprint(err, out[max(0, len(out)-500):]); !strings.Contains(text, "cannot read") {
			t.Errorf("%s, %v: got %q", p.Name, command, text)
		}
	}
	_, getErr := c.openObject(p)
	_, copyErr := s3Client(p.S3, c.key).CopyObject(t.Context(), &s3.CopyObjectInput{
		Bucket: new("cold"), Key: new("copy"), CopySource: new("cold/object"),
		ServerSideEncryption: "AES256"}, func(o *s3.Options) { o.RetryMaxAttempts = 1 })
	for _, text := range []string{fmt.Sprint(getErr), fmt.Sprint(copyErr)} {
		if !strings.Contains(text, "StatusCode: 503") || strings.Contains(text, "s3://") {
			t.Errorf("%s, S3: got %s", p.Name, text)
		}
	}
}

// checkJobsFail checks the readers that record or act on missing content.
func (c coldReaders) checkJobsFail(t *testing.T, files coldFiles) {
	user, exported := c.shell(), t.TempDir()
	for _, p := range []*Peer{c.holder, c.other} {
		out := user.run("", "export", "--api", p.API, exported)
		if text := out.stdout + out.stderr; !strings.Contains(text, "cannot read") ||
			!strings.Contains(text, "refused: "+files.shared) {
			t.Errorf("%s, export: got %s", p.Name, text)
		}
		c.must(p.NodeRPC("repo/gc"))
	}
	// Kubo takes a failed read for damage. The later rows need these blocks.
	verified, err := c.holder.NodeRPC("repo/verify", "drop=true")
	if text := fmt.Sprint(verified, err); !strings.Contains(text, "failed to remove") {
		t.Errorf("repo verify --drop: got %.500s", text)
	}
	out := user.run("", "backup", "--api", c.other.API)
	if !strings.Contains(out.stderr, "cannot read") {
		t.Errorf("backup: got %s%s", out.stdout, out.stderr)
	}
	if partial, _ := filepath.Glob(filepath.Join(exported, "*partial*")); len(partial) > 0 {
		t.Errorf("the export has written %v", partial)
	}
	c.askForSecondCopy(files.small)
	Eventually(t, time.Minute, func() error {
		status, err := c.other.Status(files.small)
		if why := status.PeerMap[c.other.ID].Error; !strings.Contains(why, "cannot read") {
			return fmt.Errorf("the fetch of a second copy: got %q, %v", why, err)
		}
		return nil
	})
	c.must(c.holder.Do(http.MethodDelete, "/pins/"+files.small))
	user.must("peers", "drain", "--api", c.holder.API, c.other.Name)
}

func (c coldReaders) checkRequests(t *testing.T, files coldFiles) {
	const leaf, many = 256 << 10, 5
	rpc := func(p *Peer, command string, args ...string) func() error {
		return func() error { _, err := p.RPC(command, args...); return err }
	}
	visit := func(p *Peer, file int, query string) func() error {
		path := "/ipfs/" + files.forVisitors[file] + query
		return func() error { _, err := p.Fetch(path); return err }
	}
	object := func() error {
		body, err := c.openObject(c.holder)
		if err == nil {
			defer body.Close()
			_, err = io.Copy(io.Discard, body)
		}
		return err
	}
	kubo := startKuboAt(t, c.holder)
	part := func() error {
		_, err := c.holder.fetchPart(files.forVisitors[0], [2]int{0, 2 * leaf}, readSize)
		return err
	}
	for _, row := range []struct {
		name           string
		read           func() error
		bytes, atATime int
	}{
		{"range", part, 2 * leaf, 1},
		{"stream", visit(c.holder, 0, ""), readSize - 2*leaf, many},
		{"second read", visit(c.holder, 0, ""), 0, 0},
		{"range of a CAR", visit(c.holder, 1, "?format=car&entity-bytes=0:500000"), 2 * leaf, 1},
		{"CAR", visit(c.holder, 1, "?format=car"), readSize - 2*leaf, many},
		{"TAR of a folder", visit(c.holder, 4, "?format=tar"), readSize, many},
		{"Bitswap", func() error { kubo.run("pin", "add", files.forVisitors[2]); return nil }, readSize,
			many},
		{"S3", object, readSize, many},
		{"second read of S3", object, 0, 0},
		{"member", visit(c.other, 3, ""), readSize, many},
		{"after a member", visit(c.holder, 3, ""), readSize, many},
		{"export by a member", rpc(c.other, "dag/export", files.shared, "offline=true"), readSize, 1},
		{"dag export", rpc(c.holder, "dag/export", files.shared), readSize, many},
		{"block get by a member", rpc(c.other, "block/get", files.leaf, "offline=true"), leaf, 1},
		{"second block get", rpc(c.other, "block/get", files.leaf, "offline=true"), 0, 0},
		{"cat", rpc(c.holder, "cat", files.shared), readSize - leaf, many},
		{"second cat", rpc(c.holder, "cat", files.shared), 0, 0},
		{"get", rpc(c.holder, "get", files.forGet), readSize, many},
		{"second get", rpc(c.holder, "get", files.forGet), 0, 0},
	} {
		c.watch.take()
		err := row.read()
		if use := c.watch.take(); err != nil || use.bytes < row.bytes ||
			use.bytes > row.bytes*102/100 || use.most < row.atATime {
			t.Errorf("%s: got %+v, %v; want %d bytes, and %d requests at a time", row.name, use, err,
				row.bytes, row.atATime)
		}
	}
}
