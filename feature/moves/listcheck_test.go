package moves

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/test/testkit"
)

// A fault after more than a batch of valid entries pins none of them, wherever the list is.
func refuseWholeLists(t *testing.T, r *rig) {
	var valid strings.Builder
	for i := range batchPins + 2 {
		fmt.Fprintf(&valid, "{\"cid\":%q}\n", testkit.BlockCID(fmt.Sprint("before a fault ", i)))
	}
	for end, want := range map[string]string{
		"a slip":                    "1 invalid item",
		"{\n\"cid\":":               "breaks off",
		`{"count":900,"rows":[]}`:   "only 514 of 900",
		strings.Repeat(`{"a":`, 99): "nested more than",
	} {
		list := valid.String() + end
		url := serveHTTP(t, func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, list) })
		for _, q := range []api.MoveRequest{{List: list}, {List: list, DryRun: true},
			{From: tempFile(t, "list", []byte(list))}, {From: url + "/list"}} {
			q.Patience = "1s"
			got := r.finish(t, q)
			contains(t, got.Error, "nothing was pinned", want)
			if got.Pins > 0 || r.isPinned(t, testkit.BlockCID("before a fault 0")) {
				t.Fatalf("%q: the move has pinned", end)
			}
		}
	}
	sheet := "PK\x03\x04" + strings.Repeat("\x00", 26) + "[Content_Types].xml"
	contains(t, r.finish(t, api.MoveRequest{From: tempFile(t, "x", []byte(sheet))}).Error,
		"is a spreadsheet")
}

func noteWhatListsLose(t *testing.T, r *rig) {
	kept, deleted := r.addText(t, "kept at Pinata"), r.addText(t, "deleted at Pinata")
	list := fmt.Sprintf("cid,size,date_unpinned\n%s,3,\n%s,4,2023-05-01", kept, deleted)
	for _, dry := range []bool{true, false} {
		done := r.expect(t, api.MoveRequest{List: list, DryRun: dry}, counts{pins: 1})
		contains(t, done.Notes, "had deleted or unpinned; the first is line 3", "of the list: size")
	}
	if r.isPinned(t, deleted) {
		t.Error("a deleted file is pinned again")
	}
}

// A repetition adds a pin's missing options. It replaces nothing, and shortens nothing.
func completePins(t *testing.T, r *rig) {
	bare, named := r.addText(t, "only a CID"), r.addText(t, "has its options")
	exported := r.addText(t, "named after its file")
	r.expect(t, api.MoveRequest{List: fmt.Sprintf("%s\n%s %[2]s\n"+
		`{"cid":%q,"name":"own","metadata":{"k":"own"},"timestamp":"2020-01-01"}`,
		bare, exported, named)}, counts{pins: 3})
	list := "cid,name,meta,mode,expires\n" + bare + `,new,"{""k"":""new""}",direct,2090-01-01` +
		"\n" + named + `,new,"{""k"":""new""}"` + "\n" + exported + ",new"
	r.expect(t, api.MoveRequest{List: list, DryRun: true}, counts{pins: 3, known: 3})
	if name := r.pinned(t, bare).Name; name != "" {
		t.Errorf("a dry run has named the pin %q", name)
	}
	before := r.pinned(t, bare).Timestamp
	done := r.expect(t, api.MoveRequest{List: list}, counts{pins: 3, known: 3})
	contains(t, done.Notes, "name or options that they lack", "stay recursive or permanent")
	for c, want := range map[string]string{bare: "new new", named: "own own", exported: "new "} {
		pin := r.pinned(t, c)
		if got := pin.Name + " " + pin.Metadata["k"]; got != want || !pin.ExpireAt.IsZero() ||
			pin.Mode != clusterapi.PinModeRecursive {
			t.Errorf("got %+v, want %q, recursive and permanent", pin.PinOptions, want)
		}
	}
	if after := r.pinned(t, bare).Timestamp; after.Sub(before).Abs() >= time.Second {
		t.Errorf("the date of the pin has changed from %s to %s", before, after)
	}
}

// A direct pin that becomes recursive keeps its name, and gets no expiry.
func deepenPin(t *testing.T, r *rig) {
	c := r.addText(t, "direct at first")
	r.expect(t, api.MoveRequest{List: "cid,name,mode\n" + c + ",own,direct"}, counts{pins: 1})
	r.expect(t, api.MoveRequest{List: "cid,expires\n" + c + ",2090-01-01"}, counts{pins: 1})
	if pin := r.pinned(t, c); pin.Name != "own" || !pin.ExpireAt.IsZero() || pin.MaxDepth == 0 {
		t.Errorf("got %+v, want a named, recursive and permanent pin", pin.PinOptions)
	}
}

// Pinata's dedicated gateways take their token in the query.
func keepQueryOfGateway(t *testing.T, r *rig) {
	const text = "behind a token"
	c := testkit.BlockCID(text)
	url := serveHTTP(t, func(w http.ResponseWriter, req *http.Request) {
		if req.URL.Path != "/ipfs/"+c || req.FormValue("format") != "car" ||
			req.FormValue("pinataGatewayToken") != "a/b" {
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		_, _ = w.Write(testkit.TextCAR(text))
	})
	r.expect(t, api.MoveRequest{List: c, Patience: "1s",
		Gateways: []string{url + "/ipfs/?pinataGatewayToken=a%2Fb"}}, counts{pins: 1})
}
