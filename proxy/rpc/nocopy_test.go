package rpc

import (
	"bytes"
	"io"
	"mime/multipart"
	"net/http"
	"net/textproto"
	"os"
	"path/filepath"
	"strings"
	"testing"

	kuboconfig "github.com/ipfs/kubo/config"

	"github.com/underlay/underlay/test/proxytest"
)

// `add --nocopy` accepts every path, but refers only to readable files in the data directory.
func TestNoCopy(t *testing.T) {
	r := joinRPC(t, proxytest.NewNetwork(), "peer-1", nil,
		func(conf *kuboconfig.Config) { conf.Experimental.FilestoreEnabled = true })
	root := filepath.Dir(r.options.Repo)
	for _, c := range []struct {
		path   string
		mode   os.FileMode // 0: the file is missing
		refers bool
	}{
		{root + "/shared", 0o644, true},
		{root + "/secret", 0o600, false},
		{root + "/absent", 0, false},
		{root + "/../above", 0o644, false},
		{root + "-beside", 0o644, false},
		{t.TempDir() + "/elsewhere", 0o644, false},
	} {
		if c.mode != 0 {
			if err := os.WriteFile(c.path, []byte(c.path), c.mode); err != nil {
				t.Fatal(err)
			}
		}
		var body bytes.Buffer
		form := multipart.NewWriter(&body)
		part, _ := form.CreatePart(textproto.MIMEHeader{"Abspath": {c.path},
			"Content-Disposition": {`form-data; name="file"; filename="f"`}})
		_, _ = io.WriteString(part, c.path)
		_ = form.Close() // a buffer never fails
		var added struct{ Hash string }
		proxytest.Do(t, http.MethodPost, r.Command("add", nil, "nocopy", "true"), &body,
			"Content-Type", form.FormDataContentType()).Decode(t, &added)
		if got := r.post("cat", []string{added.Hash}); got.Text != c.path {
			t.Errorf("%s: cat returns %s", c.path, got.Text)
		}
		if list := r.post("filestore/ls", nil).Text; strings.Contains(list, added.Hash) != c.refers {
			t.Errorf("%s: want a reference: %t; filestore/ls returns %s", c.path, c.refers, list)
		}
	}
}
