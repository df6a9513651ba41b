package console

import (
	"io"
	"net/http"
	"net/url"
	"strings"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/feature/moves/pinlist"
	"github.com/underlay/underlay/internal/textfile"
)

const movesRoot = adminRoot + "/moves"

// moveRoutes returns the routes of the area for moves, which import content into the cluster or
// export it. It needs only the REST API.
func moveRoutes() []route {
	page := withLeader(movesPage)
	return []route{
		{"GET", movesRoot, page},
		{"POST", movesRoot, handler(startMove).orShow(page)},
		{"POST", movesRoot + "/{id}/stop", stopMove},
	}
}

// movesPage shows the jobs that import or export content.
func movesPage(c *call) error {
	var moves []api.MoveStatus
	if err := c.callAPI(http.MethodGet, "/moves", nil, &moves); err != nil {
		return err
	}
	return c.show("moves", "Move in or out", moves)
}

func startMove(c *call) error {
	wanted, err := readMove(c)
	if err == nil {
		err = c.callAPI(http.MethodPost, "/moves", wanted, nil)
	}
	switch {
	case err != nil:
		return err
	case wanted.DryRun:
		// After a dry run, keep the form's input so that the user can start the real run.
		return movesPage(c)
	}
	return c.seeOther(movesRoot + "#live")
}

func readMove(c *call) (m api.MoveRequest, err error) {
	c.r.Body = http.MaxBytesReader(nil, c.r.Body, api.MoveListBytes)
	if err := c.r.ParseMultipartForm(api.MoveListBytes); err != nil {
		return m, badRequest("cannot read the form: %w", err)
	}
	c.form = c.r.PostForm
	field := c.field
	m = api.MoveRequest{From: field("from"), To: field("to"), Kind: field("kind"),
		DryRun: field("dry") != "", Token: field("token"),
		Gateways: strings.Fields(field("gateways")), Nodes: strings.Fields(field("nodes")),
		BlocksOnly: field("repo") == "blocks", Release: field("repo") == "release",
		Name: field("name"), Label: field("label"), Account: field("account"),
		S3: api.S3Access{Endpoint: field("endpoint"), Region: field("region"), Key: field("key"),
			Secret: field("secret"), BucketInHost: field("bucket_in_host") != ""}}
	if file, _, err := c.r.FormFile("list"); err == nil {
		defer file.Close()
		raw, _ := io.ReadAll(file) // reading never fails, because the file is in memory
		if err = pinlist.RefusePacked(raw); err == nil {
			raw, err = textfile.Decode(raw)
		}
		if err != nil {
			return m, badRequest("the file is not a list: %w", err)
		}
		m.List = string(raw)
	}
	if m.To == "" && c.form.Has("to") {
		return m, badRequest("enter the folder or the bucket to export to")
	}
	if m.To == "" && (m.From == "") == (m.List == "") {
		return m, badRequest("either enter a source or choose a list")
	}
	return m, nil
}

func stopMove(c *call) error {
	route := "/moves/" + url.PathEscape(c.r.PathValue("id"))
	if err := c.callAPI(http.MethodDelete, route, nil, nil); err != nil {
		return err
	}
	return c.seeOther(movesRoot + "#live")
}
