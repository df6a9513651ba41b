package mirrors

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	chunker "github.com/ipfs/boxo/chunker"
	"github.com/ipfs/boxo/ipld/merkledag"
	"github.com/ipfs/boxo/ipld/unixfs"
	"github.com/ipfs/boxo/ipld/unixfs/importer"
	ipld "github.com/ipfs/go-ipld-format"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/internal/webget"
	"github.com/underlay/underlay/test/testkit"
)

// expectNote checks that a mirror is complete, and has a note only if want is not empty.
func (f *fixture) expectNote(name string, got api.Mirror, want string) {
	f.Helper()
	if got.State != api.MirrorComplete || !strings.Contains(got.Notes, want) ||
		want == "" && got.Notes != "" || len(got.Notes) > 600 ||
		strings.Contains(got.Notes, "SECRET") || strings.ContainsAny(got.Notes, "\x1b\n") {
		f.Errorf("%s: got %s (%s) with the notes %q, want %q", name, got.State, got.Problem, got.Notes,
			want)
	}
}

func TestListsOfArchives(t *testing.T) {
	f := newFixture(t)
	for name, c := range map[string]struct{ list, link, note, problem string }{
		"YAML 1.2":      {list: "%YAML 1.2\n---\nx: @a"},
		"names as keys": {list: `{"x":"@a"}`},
		"other fields":  {list: "cid,size,url\n@a,2048,ipfs://@a", link: `</1>; rel="prev"`},
		"second column": {list: "cid,thumb\n@a,@b", note: `"thumb" are ignored`},
		"no header":     {list: "@a\tx\t@b", note: "are ignored"},
		"odd label": {list: `{"cid":"@a","\u001b\nhttp://h?SECRET ` + strings.Repeat("x", 999) +
			`":"@b"}`, note: "are ignored"},
		"next in the body":   {list: `{"pins":["@a"],"\u001b\nnext":"/?SECRET"}`, note: "other page"},
		"next in the header": {list: "@a", link: `</?SECRET>; rel="next"`, note: "other page"},
		"error page":         {list: `{"path":"/ipfs/@a","code":404}`, problem: "no list"},
		"web page":           {list: "<!doctype html>\n<p>@a</p>", problem: "is a web page"},
		"compressed":         {list: "\x1f\x8b\x08", problem: "is compressed"},
	} {
		roots := f.leaves(2)
		cids := strings.NewReplacer("@a", roots[0].Cid().String(), "@b", roots[1].Cid().String())
		f.serve(func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Link", c.link)
			fmt.Fprint(w, cids.Replace(c.list))
		})
		got, held := f.start(api.MirrorRequest{Source: f.url + "?SECRET"}), 0
		if c.problem == "" {
			held = 1
			f.expectNote(name, got, c.note)
			f.expectNote(name+", unchanged", f.refresh(), c.note)
		}
		if !strings.Contains(got.Problem, c.problem) || f.pinned().count(roots...) != held {
			t.Errorf("%s: got %+v", name, got)
		}
		f.remove()
	}
}

// textFile adds a file in blocks of leafSize.
func (f *fixture) textFile(text string) ipld.Node {
	file, err := importer.BuildDagFromReader(f.origin,
		chunker.NewSizeSplitter(strings.NewReader(text), leafSize))
	testkit.Must(f, err)
	return file
}

func TestListOnIPFSGetsANote(t *testing.T) {
	f := newFixture(t)
	listed := f.leaves(1)[0].Cid().String()
	long := func(begin, item, end string) ipld.Node {
		return f.textFile(begin + strings.Repeat(strings.ReplaceAll(item, "@a", listed), 99) + end)
	}
	raw, site := merkledag.NewRawNode([]byte(listed)), unixfs.EmptyDirNode()
	testkit.Must(t, site.AddNodeLink("my cids.txt", raw))
	testkit.Must(t, f.origin.AddMany(f.ctx, []ipld.Node{raw, site}))
	const copyIt = "on a web server"
	for name, c := range map[string]struct {
		root       ipld.Node
		path, note string
	}{
		"in a folder": {site, "/my cids.txt", "GATEWAY/ipfs/" + site.Cid().String() + "/my%20cids.txt"},
		"one block":   {raw, "", copyIt},
		"table":       {long("name,cid\n", "x,@a\n", ""), "", copyIt},
		"YAML":        {long("", "- cid: \"@a\"\n", ""), "", copyIt},
		"JSON lines":  {long("", `{"cid":"@a"}`+"\n", ""), "", copyIt},
		"response":    {long(`{"count":100,"rows":[`, `{"cid":"@a"},`, `"`+listed+`"]}`), "", copyIt},
		"names":       {long(`{`, `"x":{"y":"\",[","cid":"@a"},`, `"z":"`+listed+`"}`), "", copyIt},
		"folder":      {site, "", ""},
		"binary":      {f.leaves(1)[0], "", ""},
		"prose":       {f.textFile("Our archive is at\n" + listed + "\nHave a look."), "", ""},
		"other JSON":  {long(`{"x":[`, `{"y":1,"z":"see @a"},`, `1]}`), "", ""},
	} {
		f.expectNote(name, f.start(api.MirrorRequest{Source: c.root.Cid().String() + c.path}), c.note)
		f.remove()
	}
}

func TestMissingBlockEndsTheCheckForAList(t *testing.T) {
	f := newFixture(t)
	file := f.textFile(lines(f.leaves(99)...))
	testkit.Must(t, f.m.peer.Node().Blockstore.DeleteBlock(f.ctx, file.Links()[0].Cid))
	f.m.bounds.stallTime = day // only the check's own timeout ends the wait
	if isListFile(f.ctx, f.m.newReader(f.ctx).below(file.Cid()), file) {
		t.Error("a file without its first block is a list")
	}
}

func TestRedirectsOfLists(t *testing.T) {
	f := newFixture(t)
	list := lines(f.leaves(1)...)
	serve := func(w http.ResponseWriter, r *http.Request) {
		if to := r.FormValue("to"); to != "" {
			http.Redirect(w, r, to, http.StatusFound)
			return
		}
		fmt.Fprint(w, list)
	}
	f.serve(serve)
	secure := httptest.NewTLSServer(http.HandlerFunc(serve))
	defer secure.Close()
	for _, c := range []struct {
		hops []string
		want error
	}{
		{[]string{f.url, secure.URL, secure.URL}, nil},
		{[]string{secure.URL, f.url}, webget.ErrInsecureRedirect},
		{[]string{f.url, secure.URL, f.url}, webget.ErrInsecureRedirect},
	} {
		r := &refresh{Mirrors: f.m, record: new(mirror)}
		r.record.Source = strings.Join(c.hops, "?to=") + "?SECRET"
		err := r.readURL(f.ctx, &listTransport{restricted: secure.Client().Transport},
			&listing{most: 1}, "")
		if !errors.Is(err, c.want) || strings.Contains(fmt.Sprint(err), "SECRET") {
			t.Errorf("%s: got %v, want %v", c.hops, err, c.want)
		}
	}
}
