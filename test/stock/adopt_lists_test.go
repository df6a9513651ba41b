package stock

import (
	"bytes"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/multiformats/go-multihash"

	"github.com/underlay/underlay/test/itest"
	"github.com/underlay/underlay/test/testkit"
)

func textBlock(text string) blocks.Block {
	return testkit.RawBlock(multihash.SHA2_256, []byte(text))
}

func (o operator) add(text string) string {
	o.t.Helper()
	c, err := o.on.Add([]byte(text), "cid-version=1")
	testkit.Must(o.t, err)
	return c
}

func (o operator) expectPin(c, name string) {
	o.t.Helper()
	if pin, err := o.on.Allocation(c); err != nil || pin.Name != name {
		o.t.Errorf("got the pin %v, %v; want the name %q", pin, err, name)
	}
	testkit.Must(o.t, o.on.PinnedOn(c, 1))
}

// Content moves between two clusters. Their nodes meet only in the story of the service.
func TestMovesBetweenClusters(t *testing.T) {
	from, to := itest.Start(t, "--peers", "1"), itest.Start(t, "--peers", "1")
	for _, story := range []struct {
		name string
		tell func(t *testing.T, from, to operator)
	}{
		{"export", exportStory}, {"CAR files", carStory}, {"list", listStory}, {"bucket", bucketStory},
		{"service", serviceStory}, {"stop", stopStory}, {"long list", longListStory},
		{"policy", policyStory}, {"ends", endsStory}, {"rough service", roughServiceStory},
		{"addresses", addressStory},
	} {
		t.Run(story.name, func(t *testing.T) {
			story.tell(t, operator{t: t, on: from.Peers[0]}, operator{t: t, on: to.Peers[0]})
		})
	}

	var asked atomic.Bool
	inside := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
		asked.Store(true)
	}))
	defer inside.Close()
	_, token, err := to.Peers[0].MakeToken("operator", `"admin"`)
	testkit.Must(t, err)
	to.As(token)
	admin := operator{t, to.Peers[0], []string{"UNDERLAY_TOKEN=" + token}}
	admin.fails("api.dial_networks", "adopt", inside.URL+"/list?signature=hidden")
	if shown := admin.must("moves", "--json"); asked.Load() || strings.Contains(shown, "hidden") {
		t.Errorf("the peer has asked a private address, or shows a credential: %s", shown)
	}
}

func exportStory(t *testing.T, from, to operator) {
	dir := filepath.Join(t.TempDir(), "out")
	report := from.add(strings.Repeat("a long report ", 50_000))
	_, err := from.on.Do(http.MethodPost, "/pins/"+report+"?name=report&meta-year=2026")
	testkit.Must(t, err)
	testkit.Must(t, from.on.WriteFile("/note", []byte("a note")))
	from.must("publish", "--name=prices", writeFile(t, t.TempDir(), "prices.txt", []byte("cheap")))
	from.move("2 pins, 1 name", "export", "--dry-run", dir)
	from.move("1 pin", "export", "--name=rep", dir)
	from.move("1 pin, 1 of them there already", "export", "--label=year=2026", dir)
	from.move("1 name", "export", "--label=prices", dir)
	from.fails("matches", "export", "--name=nothing", dir)
	from.move("2 pins, 1 name, 2 of them there already", "export", "--account=cluster", dir)
	from.move("2 pins, 1 name, 3 of them there already", "export", dir)
	for _, lists := range []string{"kept", "removed"} {
		testkit.Must(t, os.Truncate(filepath.Join(dir, report+".car"), 1000))
		to.fails("is truncated", "adopt", "--dry-run", filepath.Join(dir, report+".car"))
		if all, _ := filepath.Glob(filepath.Join(dir, "*.ndjson")); lists == "removed" {
			for _, list := range all {
				testkit.Must(t, os.Remove(list))
			}
		}
		from.move("2 pins, 1 name, 2 of them there already", "export", dir)
	}
	newRepo(t, "flatfs").ipfs("", "dag", "import", filepath.Join(dir, report+".car"))

	to.move("2 pins, 1 name", "adopt", filepath.Join(dir, "pins.ndjson"))
	to.expectPin(report, "report")
	if got, err := to.on.Fetch("/ipns/prices"); string(got) != "cheap" {
		t.Errorf("the name leads to %q: %v", got, err)
	}
}

func carStory(t *testing.T, _, to operator) {
	dir, files := t.TempDir(), testkit.EnvInt(t, "ADOPT_CARS", 30)
	for i := range files {
		writeFile(t, dir, fmt.Sprint("file ", i, ".car"), testkit.TextCAR(fmt.Sprint("text ", i)))
	}
	root, left, right := testkit.Tree(t, "split")
	writeFile(t, dir, "a.car", testkit.CAR([]cid.Cid{root.Cid()}, []blocks.Block{root, left}))
	writeFile(t, dir, "z.car", testkit.CAR(nil, []blocks.Block{right}))
	forged := bytes.Replace(testkit.TextCAR("true"), []byte("true"), []byte("fake"), 1)
	writeFile(t, dir, "forged.car", forged)
	want := fmt.Sprintf("%d pins, 1 refused", files+1)
	planned := to.move(want, "adopt", "--dry-run", dir)
	if done := to.move(want, "adopt", dir); done.Bytes == 0 || done.Bytes != planned.Bytes {
		t.Errorf("copied %d bytes, and planned %d", done.Bytes, planned.Bytes)
	}
	to.expectPin(root.Cid().String(), "a")

	unfinished := t.TempDir()
	top, _, _ := testkit.Tree(t, "direct")
	writeFile(t, unfinished, top.Cid().String()+".block.car",
		testkit.CAR([]cid.Cid{top.Cid()}, []blocks.Block{top}))
	writeFile(t, unfinished, "._x.car", []byte("attributes"))
	to.fails("unpack it", "adopt", writeFile(t, unfinished, "x.car.gz", []byte("\x1f\x8b\x08")))
	if notes := fmt.Sprint(to.move("1 pin", "adopt", unfinished).Notes); !strings.Contains(notes,
		"x.car.gz: skipped") || !strings.Contains(notes, "no pins.ndjson lists it") {
		t.Errorf("got the notes %s", notes)
	}
	to.fails("is empty", "adopt", writeFile(t, unfinished, "empty", nil))
	to.fails("pin add", "adopt", top.Cid().String())

	writeFile(t, dir, "new.car", testkit.TextCAR("by URL"))
	writeFile(t, dir, "list", []byte("new.car\na.car\n"+filepath.Join(dir, "a.car")))
	web := httptest.NewServer(http.FileServer(http.Dir(dir)))
	defer web.Close()
	to.move("2 pins, 1 of them there already, 1 refused", "adopt", web.URL+"/list")
}

func listStory(t *testing.T, from, to operator) {
	wanted := from.add(strings.Repeat("through a gateway ", 50_000))
	wrong := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, _ = w.Write(testkit.TextCAR("something else"))
	}))
	defer wrong.Close()
	table := "cid,name\n" + wanted + ",\"a, b\"\n"
	to.fails("12 invalid items", "adopt",
		writeFile(t, t.TempDir(), "slips.csv", []byte(table+strings.Repeat("slip,x\n", 12))))
	list := writeFile(t, t.TempDir(), "pins.csv", []byte(table))
	to.move("1 pin, 1 to fetch", "adopt", "--dry-run", list)
	to.move("1 pin", "adopt", list, "--gateway", wrong.URL, "--gateway", from.on.Gateway)
	to.expectPin(wanted, "a, b")
	if _, err := to.on.NodeRPC("block/stat", "offline=true",
		textBlock("something else").Cid().String()); err == nil {
		t.Error("a block was stored that nobody had asked for")
	}
}

func bucketStory(t *testing.T, from, to operator) {
	at := testkit.EmulateAWS(t)
	env := []string{"AWS_ENDPOINT_URL=" + at, "AWS_ACCESS_KEY_ID=a", "AWS_SECRET_ACCESS_KEY=b"}
	store := s3.New(s3.Options{BaseEndpoint: &at, UsePathStyle: true, Region: "us-east-1",
		Credentials: credentials.NewStaticCredentialsProvider("a", "b", "")})
	_, err := store.CreateBucket(t.Context(), &s3.CreateBucketInput{Bucket: new("moving")})
	testkit.Must(t, err)
	twoParts := testkit.RandomBytes(9 << 20)
	large, photo := from.add(string(twoParts)), from.add("a photo")
	from.must("pin", "add", "--name=large", large)
	from.with(env...).move("1 pin", "export", "--name=large", "s3://moving/out")
	from.with(env...).move("1 pin, 1 of them there already", "export", "--name=l", "s3://moving/out/")
	_, err = store.PutObject(t.Context(), &s3.PutObjectInput{Bucket: new("moving"),
		Key: new("my/photo.jpg"), Metadata: map[string]string{"cid": photo}})
	testkit.Must(t, err)
	to.with(env...).move("1 pin", "adopt", "s3://moving/out")
	to.with(env...).move("1 pin, 1 of them there already", "adopt", "s3://moving/out/"+large+".car")
	to.with(env...).move("1 pin", "adopt", "s3://moving/my", "--gateway", from.on.Gateway)
	_, err = store.PutObject(t.Context(), &s3.PutObjectInput{Bucket: new("moving"),
		Key: new("filebase/site.car"), Metadata: map[string]string{"cid": itest.InlineCID("site")}})
	testkit.Must(t, err)
	to.with(env...).move("1 pin", "adopt", "--kind=filebase", "s3://moving/filebase")
	to.expectPin(itest.InlineCID("site"), "filebase/site.car")
	to.expectPin(large, "large")
	to.expectPin(photo, "my/photo.jpg")
}

func serviceStory(t *testing.T, from, to operator) {
	c := from.add("at a service")
	_, err := from.on.RequestPin(c, "requested")
	testkit.Must(t, err)
	_, err = to.on.RPC("pin/remote/service/add", "old", from.on.PSA, "any")
	testkit.Must(t, err)
	m := to.move("", "adopt", "old")
	if len(m.Problems) > 0 || !strings.Contains(fmt.Sprint(m.Notes), "psa.all_pins") {
		t.Errorf("got %+v, want no problem, and a note about the pinning service", m)
	}
	to.expectPin(c, "requested")
	to.fails("ipfs pin remote", "adopt", "unknown")
	to.fails("UNDERLAY_SOURCE_TOKEN", "adopt", from.on.PSA)
}

func stopStory(t *testing.T, _, to operator) {
	list := writeFile(t, t.TempDir(), "list", []byte(textBlock("nowhere").Cid().String()))
	to.move("1 pin, 1 incomplete", "adopt", "--patience=1s", list)
	to.fails("no reachable peer", "export", "--dry-run", t.TempDir())
	id := to.must("adopt", "--no-wait", "-q", "--patience=1h", list)
	if again := to.must("adopt", "--no-wait", "-q", "--patience=1h", list); again != id {
		t.Errorf("the same request is the move %s and the move %s", id, again)
	}
	to.must("moves", "--stop", id)
	to.fails("was stopped", "moves", id)
	to.move("1 pin, 1 of them there already", "adopt",
		writeFile(t, t.TempDir(), "found at last", testkit.TextCAR("nowhere")))
}

// ADOPT_LIST sets the number of pins.
func longListStory(t *testing.T, _, to operator) {
	var list bytes.Buffer
	pins := testkit.EnvInt(t, "ADOPT_LIST", 600)
	for i := range pins {
		fmt.Fprintln(&list, itest.InlineCID(fmt.Sprint(i)), "recursive pin", i)
	}
	file := testkit.TempFile(t, "list", list.Bytes())
	want := fmt.Sprint(pins, " pins")
	measure(t, to.on, want, func() { to.move(want, "adopt", file) })
}

// Policies.MFS keeps one pin of the current files at a service.
func policyStory(t *testing.T, service, ours operator) {
	_, err := ours.on.RPC("pin/remote/service/add", "backup", service.on.PSA, "any")
	testkit.Must(t, err)
	_, err = ours.on.RPC("config", "Pinning.RemoteServices.backup.Policies.MFS",
		`{"Enable":true,"RepinInterval":"1s"}`, "json=true")
	testkit.Must(t, err)
	_, err = ours.on.RPC("pin/remote/service/add", "broken", service.on.PSA+"/absent", "other")
	testkit.Must(t, err)
	for interval, valid := range map[string]bool{"banana": false, "1s": true} {
		_, err = ours.on.RPC("config", "Pinning.RemoteServices.broken.Policies.MFS",
			`{"Enable":true,"RepinInterval":"`+interval+`"}`, "json=true")
		if (err == nil) != valid {
			t.Fatalf("the interval %s: %v", interval, err)
		}
	}
	for _, name := range []string{"/first", "/second"} {
		testkit.Must(t, ours.on.WriteFile(name, []byte(name)))
		root, err := ours.on.FilesRoot()
		testkit.Must(t, err)
		itest.Eventually(t, 2*time.Minute, func() error {
			got, err := service.on.Do(http.MethodGet,
				service.on.PSA+"/pins?name=policy/&match=partial&status=queued,pinning,pinned,failed")
			if bytes.Count(got, []byte("/mfs")) != 1 || !bytes.Contains(got, []byte(root)) {
				return fmt.Errorf("the service has %s, want one pin of %s: %v", got, root, err)
			}
			return nil
		})
	}
}
