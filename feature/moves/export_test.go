package moves

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/feature/moves/pinlist"
	"github.com/underlay/underlay/internal/folder"
	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/peertest"
)

// listed returns the entries of all export lists in a folder.
func listed(t *testing.T, dir string) (entries []pinlist.Entry) {
	t.Helper()
	lists, err := filepath.Glob(filepath.Join(dir, listPattern))
	testkit.Must(t, err)
	in, err := folder.Open(t.Context(), dir, folder.Options{})
	testkit.Must(t, err)
	for _, list := range lists {
		testkit.Must(t, readExport(t.Context(), in, filepath.Base(list),
			func(e pinlist.Entry) error {
				entries = append(entries, e)
				return e.Err
			}))
	}
	return entries
}

func TestExportResumes(t *testing.T) {
	t.Parallel()
	r, dir := newRig(t), filepath.Join(t.TempDir(), "new")
	report, other := r.addText(t, "the report"), r.addText(t, "another pin")
	r.expect(t, api.MoveRequest{List: report + " report\n" + other}, counts{pins: 2})
	export := api.MoveRequest{To: dir}
	first := r.expect(t, export, counts{pins: 2})
	file, list := filepath.Join(dir, report+".car"), filepath.Join(dir, "pins.ndjson")
	whole, err := os.ReadFile(file)
	testkit.Must(t, err)

	for _, c := range []struct {
		name      string
		removed   []string
		truncated bool
		known     int
	}{
		{name: "complete", known: 2},
		{name: "no list", removed: []string{list}, known: 2},
		{name: "missing file", removed: []string{file}, known: 1},
		{name: "truncated file", truncated: true, known: 1},
		{name: "truncated file and no list", removed: []string{list}, truncated: true, known: 1},
	} {
		t.Run(c.name, func(t *testing.T) {
			for _, name := range c.removed {
				testkit.Must(t, os.Remove(name))
			}
			if c.truncated {
				testkit.Must(t, os.Truncate(file, 10))
			}
			again := r.expect(t, export, counts{pins: 2, known: c.known})
			if (again.Bytes == 0) != (c.known == 2) || again.Bytes >= first.Bytes {
				t.Errorf("wrote %d of %d bytes again", again.Bytes, first.Bytes)
			}
			got, err := os.ReadFile(file)
			if err != nil || string(got) != string(whole) || len(listed(t, dir)) != 2 {
				t.Errorf("the file has %q, %v, and the list %v", got, err, listed(t, dir))
			}
		})
	}
}

// Missing content is listed as a problem. It neither ends the export nor leaves a partial file.
func TestExportOfMissingContent(t *testing.T) {
	t.Parallel()
	r, dir := newRig(t), t.TempDir()
	here, absent := r.addText(t, "here"), testkit.BlockCID("absent")
	r.expect(t, api.MoveRequest{List: here}, counts{pins: 1})
	r.expect(t, api.MoveRequest{To: dir}, counts{pins: 1})
	r.expect(t, api.MoveRequest{List: absent, Patience: "1s"}, counts{pins: 1, incomplete: 1})
	want := counts{pins: 1, known: 1, incomplete: 1}
	r.expect(t, api.MoveRequest{To: dir, DryRun: true}, want)
	done := r.expect(t, api.MoveRequest{To: dir, Patience: "1s"}, want)
	contains(t, done.Problems, absent)
	if partial, _ := filepath.Glob(filepath.Join(dir, absent+"*")); len(partial) > 0 {
		t.Errorf("the export has left %v", partial)
	}
	for _, e := range listed(t, dir) {
		if (e.CAR != "") != (e.Cid == here) {
			t.Errorf("%s is listed with the file %q", e.Cid, e.CAR)
		}
	}
}

func TestExportAndAdopt(t *testing.T) {
	t.Parallel()
	from, to, dir, ctx := newRig(t), newRig(t), t.TempDir(), operator(t)
	tree, leaf := peertest.AddTree(t, from.peer, "recursive")
	direct, skipped := peertest.AddTree(t, from.peer, "direct")
	options := clusterapi.PinOptions{Name: "report", Metadata: map[string]string{"year": "2026"}}
	_, err := from.peer.Pinset().Pin(ctx, clusterapi.NewCid(tree.Cid()), options)
	testkit.Must(t, err)
	_, err = from.peer.Pinset().Pin(ctx, clusterapi.NewCid(direct.Cid()),
		clusterapi.PinOptions{Mode: clusterapi.PinModeDirect})
	testkit.Must(t, err)
	page := from.addName(ctx, t, "shop")
	from.addObject(ctx, t, "photos")
	files := from.addFile(tenant(t, "token bob"), t, "letter")

	want := counts{pins: 4, names: 1}
	from.expect(t, api.MoveRequest{To: dir}, want)
	to.expect(t, api.MoveRequest{From: dir, DryRun: true}, want)
	to.expect(t, api.MoveRequest{From: dir}, want)
	want.known = 5
	to.expect(t, api.MoveRequest{From: filepath.Join(dir, "pins.ndjson")}, want)

	pin := to.pinned(t, tree.Cid().String())
	if pin.Name != "report" || pin.Metadata["year"] != "2026" || !to.hasBlock(t, leaf.Cid().String()) {
		t.Errorf("the pin has come back as %+v, or without its leaf", pin.PinOptions)
	}
	if to.pinned(t, direct.Cid().String()).Mode != clusterapi.PinModeDirect ||
		to.hasBlock(t, skipped.Cid().String()) {
		t.Error("the direct pin has come back with more than its block")
	}
	if name, err := to.sites.Get(ctx, "shop"); err != nil || name.Current().Cid != page {
		t.Errorf("the name has come back as %+v, %v", name, err)
	}
	if got := to.readObject(t, "photos"); got != "object in photos" {
		t.Errorf("the object has come back as %q", got)
	}
	pin = to.pinned(t, files)
	if pin.Metadata["account"] != "token bob" || !to.hasBlock(t, testkit.BlockCID("letter")) {
		t.Errorf("the tenant's files have come back as %+v, or without content", pin.PinOptions)
	}

	_, err = to.sites.Change(ctx, "taken", api.NameRequest{Cid: page})
	testkit.Must(t, err)
	from.addName(ctx, t, "taken")
	other := t.TempDir()
	from.expect(t, api.MoveRequest{To: other, Label: "taken"}, counts{names: 1})
	contains(t, to.expect(t, api.MoveRequest{From: other}, counts{refused: 1}).Problems,
		"other content under this label")
}

func (r *rig) readObject(t *testing.T, bucket string) string {
	t.Helper()
	b, err := r.s3.Buckets().Bucket(operator(t), bucket)
	testkit.Must(t, err)
	object, err := b.Get(operator(t), "key", "")
	testkit.Must(t, err)
	content, err := b.Open(operator(t), object.Content, 0, object.Size)
	testkit.Must(t, err)
	defer content.Close()
	var text strings.Builder
	_, err = io.Copy(&text, content)
	testkit.Must(t, err)
	return text.String()
}

func TestNamesOfExportedFiles(t *testing.T) {
	root := cid.MustParse(testkit.BlockCID("root")).String()
	for name, want := range map[string]bool{
		"pins.ndjson": true, "below/pins-0a1b.ndjson": true, root + ".car": true,
		root + directSuffix: true, root: false, "photos.car": false, "pins.json": false,
	} {
		if isExported(name) != want {
			t.Errorf("%s: an export could have written it: %t, want %t", name, !want, want)
		}
	}
}
