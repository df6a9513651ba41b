package console

import (
	"cmp"
	"io"
	"mime/multipart"
	"net/url"
	"path"
	"strconv"
	"strings"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/internal/human"
)

// uploader stores and pins the files of an upload.
type uploader struct{ add AddFunc }

// The values of the parameter merge say what happens if the user has already pinned an upload.
const (
	mergeOptions   = true // the pin keeps the options that the upload omits
	replaceOptions = false
)

// streamToAdder streams the files of the upload to the AddFunc, which stores and pins them.
func (up uploader) streamToAdder(c *call, options url.Values, merge bool,
	added func(clusterapi.AddedOutput)) error {
	return c.upload.stream(c.ctx, func(boundary string, files io.Reader) error {
		return up.add(c.ctx, options, merge, multipart.NewReader(files, boundary), added)
	})
}

// addAsOneRoot stores an upload under one CID, and returns the request that publishes it. An upload
// of several files must set the form field "wrap", and becomes a folder.
func (up uploader) addAsOneRoot(c *call, options url.Values, merge bool) (api.NameRequest, error) {
	form := c.upload
	top, _, _ := strings.Cut(form.firstPath, "/")
	req := api.NameRequest{Title: top, Uploaded: true}
	var tops []string
	options.Set("wrap-with-directory", strconv.FormatBool(form.multiRoot))
	form.onTopLevel = onlyOne()
	if form.multiRoot {
		form.onTopLevel = func(top string) error { tops = append(tops, top); return nil }
	} else if isOneFile(c) {
		req.File = top
		req.Title = titleOf(top)
	}
	err := up.streamToAdder(c, options, merge, func(o clusterapi.AddedOutput) {
		req.Cid = o.Cid.String() // the adder reports the upload's root last
	})
	if len(tops) > 0 {
		req.Title = titleOf(tops[0])
	}
	if len(tops) > 1 {
		req.Title += " and " + human.Plural(len(tops)-1, "other")
	}
	return req, err
}

// temporaryPin returns the upload options for a pin that expires after an hour. The pin protects
// the content from garbage collection until it is published under a name.
func temporaryPin() url.Values {
	return url.Values{"expire-in": {"1h"}, "cid-version": {"1"}, "raw-leaves": {"true"}}
}

// addTemporary stores an upload under one CID with a temporary pin, and returns the request that
// publishes it. If the user has already pinned the same content, that pin keeps its options.
func (up uploader) addTemporary(c *call) (api.NameRequest, error) {
	return up.addAsOneRoot(c, temporaryPin(), mergeOptions)
}

// addPublic stores an upload for a new name, without its hidden files.
func (up uploader) addPublic(c *call) (api.NameRequest, error) {
	if err := c.upload.excludeHiddenFiles(); err != nil {
		return api.NameRequest{}, err
	}
	authz.Describe(c.ctx, "uploaded %s to publish it", strings.Split(c.upload.firstPath, "/")[0])
	return up.addTemporary(c)
}

// isOneFile reports whether the upload is a single file.
func isOneFile(c *call) bool {
	return !c.upload.multiRoot && !strings.Contains(c.upload.firstPath, "/") &&
		!isEmptyFolder(c.upload.firstPart)
}

// titleOf returns the name of a file without its extension.
func titleOf(file string) string { return cmp.Or(strings.TrimSuffix(file, path.Ext(file)), file) }
