package rpc

import (
	"bytes"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/underlay/underlay/test/proxytest"
	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/filetest"
)

// writeRig has our API and kubo's unchanged commands, on one node and one tree.
type writeRig struct {
	*rpcRig
	ours, kubo   string // URLs of the APIs, up to the command
	same, mended int    // writes that kubo has got right, and wrong
}

func newWriteRig(t *testing.T) *writeRig {
	r := newRPCRig(t)
	k, err := newKubo(r.options)
	testkit.Must(t, err)
	commands, err := k.commands(r.node)
	testkit.Must(t, err)
	plain := proxytest.Serve(t, proxytest.Listen(t), commands, time.Second)
	return &writeRig{rpcRig: r, ours: r.URL + "/api/v0/", kubo: plain.URL + "/api/v0/"}
}

// must sends a command with its query to an API, and returns the text of the response.
func (r *writeRig) must(api, query string) string {
	r.t.Helper()
	reply := proxytest.Do(r.t, http.MethodPost, api+query, nil)
	if reply.StatusCode != http.StatusOK {
		r.t.Fatalf("%s: status %d, %s", query, reply.StatusCode, reply.Text)
	}
	return reply.Text
}

// put stores a file at a path, and returns its content.
func (r *writeRig) put(path string, shape filetest.Shape) []byte {
	r.t.Helper()
	var added struct{ Hash string }
	r.uploadTo(r.kubo+"add?pin=false&"+shape.Query, string(shape.Content())).Decode(r.t, &added)
	r.must(r.kubo, "files/cp?force=true&arg=/ipfs/"+added.Hash+"&arg="+path)
	return shape.Content()
}

type fileStat struct {
	Hash, Mode   string
	Size, Blocks int
	Mtime        int64
}

func (r *writeRig) stat(path string) (s fileStat) {
	r.t.Helper()
	r.post("files/stat", []string{path}).Decode(r.t, &s)
	return s
}

// has reports whether a file has some content, by its size and by cat.
func (r *writeRig) has(s fileStat, want []byte) bool {
	// Kubo aborts its response if it meets a link that it cannot follow.
	response, err := http.Post(r.kubo+"cat?arg="+s.Hash, "", nil)
	if err != nil {
		return false
	}
	defer response.Body.Close()
	got, err := io.ReadAll(response.Body)
	return err == nil && s.Size == len(want) && bytes.Equal(got, want)
}

// write makes a write to /f, whose content is old, and returns the new content. Kubo makes the same
// write to a copy. Our result must be right, and equal to kubo's if that is right.
func (r *writeRig) write(old []byte, w filetest.Write) []byte {
	r.t.Helper()
	want, before := w.Apply(old), r.stat("/f")
	what := fmt.Sprintf("%s with %d bytes on %+v", w.Query("/f"), len(w.Data), before)
	if reply := r.uploadTo(r.ours+w.Query("/f"), string(w.Data)); reply.StatusCode != http.StatusOK {
		r.t.Fatalf("%s: status %d, %s", what, reply.StatusCode, reply.Text)
	}
	ours := r.stat("/f")
	if !r.has(ours, want) || r.must(r.ours, "files/read?arg=/f") != string(want) {
		r.t.Fatalf("%s: the result %+v has the wrong content", what, ours)
	}
	if ours.Mode != before.Mode || ours.Mtime < before.Mtime {
		r.t.Errorf("%s: the result %+v has lost the mode or the time", what, ours)
	}
	r.must(r.kubo, "files/cp?force=true&arg=/ipfs/"+before.Hash+"&arg=/copy")
	reply := r.uploadTo(r.kubo+w.Query("/copy"), string(w.Data))
	kubo := r.stat("/copy")
	if reply.StatusCode != http.StatusOK || !r.has(kubo, want) {
		r.mended++
		return want
	}
	r.same++
	// Only the shapes can be compared if the write has put the current time into a node.
	if ours.Blocks != kubo.Blocks || before.Mtime == 0 && ours.Hash != kubo.Hash {
		r.t.Errorf("%s: the result is %+v, and kubo's right one is %+v", what, ours, kubo)
	}
	return want
}

// stamp runs files/touch or files/chmod on /f. Like kubo, it may refuse to enlarge an inline CID.
func (r *writeRig) stamp(command string, content []byte) {
	r.t.Helper()
	reply := proxytest.Do(r.t, http.MethodPost, r.ours+command+"&arg=/f", nil)
	if reply.StatusCode != http.StatusOK && !strings.Contains(reply.Text, "digest too large") {
		r.t.Fatalf("%s: status %d, %s", command, reply.StatusCode, reply.Text)
	}
	r.must(r.ours, "files/flush") // forgets the cached file, as a peer does after each operation
	if !r.has(r.stat("/f"), content) {
		r.t.Fatalf("%s has changed the content", command)
	}
}

const touch, chmod = "files/touch?mtime=1700000001", "files/chmod?arg=0600"

func TestWritesToEveryShapeOfFile(t *testing.T) {
	t.Parallel()
	r := newWriteRig(t)
	short, long := []byte("tuesday"), testkit.Noise(1, 300)
	for _, shape := range filetest.Shapes() {
		end := shape.Size
		for name, row := range map[string]struct {
			stamp string
			filetest.Write
		}{
			"append":            {"", filetest.Write{Offset: end, Data: short}},
			"long append":       {"", filetest.Write{Offset: end, Data: long}},
			"append of nodes":   {"", filetest.Write{Offset: end, Data: long, Options: "&raw-leaves=0"}},
			"past the end":      {"", filetest.Write{Offset: end + 5000, Data: short}},
			"only a hole":       {"", filetest.Write{Offset: end + 1}},
			"overwrite":         {"", filetest.Write{Offset: max(end-7, 0), Data: short}},
			"longer overwrite":  {"", filetest.Write{Offset: max(end-6, 0), Data: short}},
			"truncate":          {"", filetest.Write{Truncate: true}},
			"truncate and fill": {"", filetest.Write{Truncate: true, Data: long}},
			"touch and append":  {touch, filetest.Write{Offset: end, Data: short}},
			"chmod and append":  {chmod, filetest.Write{Offset: end, Data: short}},
		} {
			t.Run(shape.Name+"/"+name, func(t *testing.T) {
				r.t = t
				content := r.put("/f", shape)
				if row.stamp != "" {
					r.stamp(row.stamp, content)
				}
				r.write(content, row.Write)
			})
		}
	}
	t.Logf("kubo is right %d times, and wrong %d times", r.same, r.mended)
}

func TestRandomWrites(t *testing.T) {
	t.Parallel()
	r, shapes := newWriteRig(t), filetest.Shapes()
	first, count := testkit.Seeds(t, uint64(len(shapes)), 2000)
	for seed := first; seed < first+count; seed++ {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			r.t = t
			rng := rand.New(rand.NewPCG(seed, 0))
			content := r.put("/f", shapes[seed%uint64(len(shapes))])
			for range 6 {
				if n := rng.IntN(16); n < 2 {
					r.stamp([]string{touch, chmod}[n], content)
				}
				content = r.write(content, filetest.RandomWrite(rng, len(content)))
			}
		})
	}
}

// The guard reads the options as kubo does. The file /d/f has "monday".
func TestOptionsOfAWrite(t *testing.T) {
	t.Parallel()
	r := newWriteRig(t)
	r.must(r.ours, "files/mkdir?arg=/d")
	long := strings.Repeat("x", 300)
	for _, row := range []struct{ path, options, data, want string }{
		{"/d/f", "o=6", "!", "monday!"},
		{"/d/./f/", "o=6&flush=false", "!", "monday!"},
		{"/d/f", "o=4&n=3", "kings", "mondkin"},
		{"/d/f", "o=4&n=2", "kings", "mondki"},
		{"/d/f", "t=true&o=1", "!", "\x00!"},
		{"/d/f", "e=true&hash=identity&o=6", "!", "monday!"},
		{"/d/raw", "e=true&hash=identity", long, long},
		{"/e/nodes", "e=true&p=true&hash=identity&raw-leaves=false", "short", "short"},
		{"/d/nodes", "e=true&hash=IDENTITY&raw-leaves=false", long, long},
	} {
		r.must(r.ours, "files/rm?force=true&arg=/d/f")
		r.upload("add", "monday", "to-files", "/d/f")
		reply := r.uploadTo(r.ours+"files/write?arg="+row.path+"&"+row.options, row.data)
		if reply.StatusCode != http.StatusOK || !r.has(r.stat(row.path), []byte(row.want)) {
			t.Errorf("%+v: status %d, %s; the file is %+v", row, reply.StatusCode, reply.Text,
				r.stat(row.path))
		}
	}
}

// A refused write leaves the file as it is, and only a truncation replaces a damaged file.
func TestRefusedWrites(t *testing.T) {
	t.Parallel()
	r := newWriteRig(t)
	stamped := filetest.Shape{Query: "mode=416", Size: 7}
	r.put("/whole", stamped)
	r.put("/f", stamped)
	r.uploadTo(r.kubo+"files/write?arg=/f&offset=7", "damage")
	before := r.stat("/")
	for query, want := range map[string]string{
		"/whole&offset=7&hash=nonsense":  "unrecognized hash",
		"/whole&offset=8&count=-1":       "negative byte count",
		"/whole/below":                   "Not a directory",
		"/f&truncate=true&cid-version=7": "unknown CID version",
		"/f&offset=13":                   "again with --truncate",
		"/f":                             "again with --truncate",
	} {
		reply := r.uploadTo(r.ours+"files/write?arg="+query, "more")
		if reply.StatusCode == http.StatusOK || !strings.Contains(reply.Text, want) {
			t.Errorf("%s: status %d, %s; want %q", query, reply.StatusCode, reply.Text, want)
		}
		if after := r.stat("/"); after != before {
			t.Fatalf("%s has changed the root from %+v to %+v", query, before, after)
		}
	}
	r.write(nil, filetest.Write{Truncate: true, Data: []byte("again")})
}
