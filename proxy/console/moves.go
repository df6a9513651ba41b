package console

import (
	"io"
	"net/http"
	"net/url"
	"strings"

	wire "github.com/underlay/underlay/api"
	"github.com/underlay/underlay/internal/human"
	"github.com/underlay/underlay/internal/textfile"
)

const movesRoot = adminRoot + "/moves"

// movesData is the input of the template for adoptions and exports.
type movesData struct {
	Moves []moveRow
	Form  url.Values // the last one, so that the real run can follow a dry run
	Fault string
}

type moveRow struct{ wire.MoveStatus }

// Numbers is the progress of the move.
func (m moveRow) Numbers() string { return human.Move(m.MoveStatus) }

func (c *Console) moves(w http.ResponseWriter, r *http.Request) error {
	return c.showMoves(w, r, http.StatusOK, movesData{})
}

func (c *Console) showMoves(w http.ResponseWriter, r *http.Request, status int, d movesData) error {
	if err := c.callAPI(r.Context(), http.MethodGet, "/moves", nil, &d.Moves); err != nil {
		return err
	}
	return c.show(w, r, status, "moves", "Move in or out", d)
}

func (c *Console) startMove(w http.ResponseWriter, r *http.Request) error {
	wanted, err := readMove(w, r)
	if err == nil {
		err = c.callAPI(r.Context(), http.MethodPost, "/moves", wanted, nil)
	}
	switch {
	case err != nil:
		return c.showMoves(w, r, c.logFailure(r, err), movesData{Form: r.PostForm, Fault: err.Error()})
	case wanted.DryRun:
		return c.showMoves(w, r, http.StatusOK, movesData{Form: r.PostForm})
	}
	return seeOther(w, r, movesRoot+"#live")
}

func readMove(w http.ResponseWriter, r *http.Request) (m wire.MoveRequest, err error) {
	r.Body = http.MaxBytesReader(w, r.Body, wire.MoveListBytes)
	if err := r.ParseMultipartForm(wire.MoveListBytes); err != nil {
		return m, badRequest("cannot read the form: %w", err)
	}
	field := func(name string) string { return strings.TrimSpace(r.PostFormValue(name)) }
	m = wire.MoveRequest{From: field("from"), To: field("to"), Kind: field("kind"),
		DryRun: field("dry") != "", Token: field("token"),
		Gateways: strings.Fields(field("gateways")), Nodes: strings.Fields(field("nodes")),
		BlocksOnly: field("repo") == "blocks", Release: field("repo") == "release",
		Name: field("name"), Label: field("label"), Account: field("account"),
		S3: wire.S3Access{Endpoint: field("endpoint"), Region: field("region"), Key: field("key"),
			Secret: field("secret")}}
	if file, _, err := r.FormFile("list"); err == nil {
		defer file.Close()
		raw, _ := io.ReadAll(file) // it is in memory
		if raw, err = textfile.Decode(raw); err != nil {
			return m, badRequest("the file is not a list: %w", err)
		}
		m.List = string(raw)
	}
	if m.To == "" && (m.From == "") == (m.List == "") {
		return m, badRequest("either enter a source or choose a list")
	}
	return m, nil
}

func (c *Console) stopMove(w http.ResponseWriter, r *http.Request) error {
	route := "/moves/" + url.PathEscape(r.PathValue("id"))
	if err := c.callAPI(r.Context(), http.MethodDelete, route, nil, nil); err != nil {
		return err
	}
	return seeOther(w, r, movesRoot+"#live")
}
