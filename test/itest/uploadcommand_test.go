package itest

import (
	"encoding/json"
	"net/http"
	"strings"
	"testing"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/client"
	"github.com/underlay/underlay/test/testkit"
)

// The command's link, the pinning service's own listener and the Go client all take a file.
func testWaysToUpload(t *testing.T, c *Cluster) {
	p := c.Peers[0]
	c.must(p.Do(http.MethodPost, "/upgrade/finish"))
	link := c.shell().must("--api", p.API, "upload-link", "--type", "text/*", "--meta", "owner=ann")
	var uploads []api.Upload
	for _, url := range []string{strings.TrimSpace(link), p.PSA + "/uploads?meta-owner=ann"} {
		body, err := p.send(http.MethodPost, url, strings.NewReader(oneFile),
			"multipart/form-data; boundary=x")
		testkit.Must(t, err)
		var made api.Upload
		testkit.Must(t, json.Unmarshal(body, &made))
		uploads = append(uploads, made)
	}
	server, err := client.New(client.Options{URL: p.API})
	testkit.Must(t, err)
	made, err := server.Upload(t.Context(), "f", map[string]string{"owner": "ann"},
		strings.NewReader("f"))
	testkit.Must(t, err)
	for _, made := range append(uploads, made) {
		if made.Pin.Cid.String() != testkit.BlockCID("f") || made.Pin.Meta["owner"] != "ann" {
			t.Errorf("got %+v", made)
		}
		c.must(p.Do(http.MethodDelete, p.PSA+"/pins/"+made.RequestID))
	}
	for field, terms := range map[string]api.UploadLinkRequest{
		"expires": {Expires: "2d"}, "types": {Types: []string{}},
	} {
		_, err = server.CreateUploadLink(t.Context(), terms)
		if client.CodeOf(err) != api.CodeInvalid || !strings.HasPrefix(err.Error(), field+": ") {
			t.Errorf("a link with %+v: %v", terms, err)
		}
	}
}
