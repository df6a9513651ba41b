package rpc

import (
	"context"
	"errors"
	"net/http"
	"path"
	"strings"
	"time"

	"github.com/ipfs/boxo/blockservice"
	"github.com/ipfs/boxo/ipld/merkledag"
	uio "github.com/ipfs/boxo/ipld/unixfs/io"
	"github.com/ipfs/go-cid"
	"github.com/ipfs/kubo/core/corehttp"
)

// This file serves IPFS WebUI on the API's listener, as kubo does.
//
// Promise: only the files of one fixed directory are served. Their scripts run with the rights of
// the API's user, so no other content may appear under this origin.

// WebUIPath is where bookmarks, guides and IPFS Companion expect the WebUI.
const WebUIPath = "/webui/"

const (
	indexTimeout = 8 * time.Second // to find the first page
	fileTimeout  = 2 * time.Minute // to fetch and send any other file
)

// WebUIRelease returns the directory of the WebUI release that the embedded kubo uses.
func WebUIRelease() cid.Cid { return cid.MustParse(path.Base(corehttp.WebUIPath)) }

// WebUI serves the files below root under [WebUIPath]. If blocks cannot provide the first page, it
// redirects the browser to the path fallback.
func WebUI(blocks blockservice.BlockService, root cid.Cid, fallback string) http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("GET "+WebUIPath+"{$}", func(w http.ResponseWriter, r *http.Request) {
		if serve(w, r, blocks, root, "index.html", indexTimeout) != nil {
			http.Redirect(w, r, fallback, http.StatusFound)
		}
	})
	mux.HandleFunc("GET "+WebUIPath+"{file...}", func(w http.ResponseWriter, r *http.Request) {
		err := serve(w, r, blocks, root, r.PathValue("file"), fileTimeout)
		if errors.Is(err, context.DeadlineExceeded) {
			http.Error(w, "no node provides this file of IPFS WebUI", http.StatusGatewayTimeout)
		} else if err != nil {
			http.NotFound(w, r)
		}
	})
	return mux
}

// serve sends a file. After an error it has written nothing.
func serve(w http.ResponseWriter, r *http.Request, blocks blockservice.BlockService, root cid.Cid,
	name string, timeout time.Duration) error {
	ctx, cancel := context.WithTimeout(r.Context(), timeout)
	defer cancel()
	dag := merkledag.NewDAGService(blocks)
	node, err := dag.Get(ctx, root)
	if err != nil {
		return err
	}
	for entry := range strings.SplitSeq(name, "/") { // ".." is an ordinary name here
		dir, err := uio.NewDirectoryFromNode(dag, node)
		if err == nil {
			node, err = dir.Find(ctx, entry)
		}
		if err != nil {
			return err
		}
	}
	file, err := uio.NewDagReader(ctx, node, dag)
	if err != nil {
		return err
	}
	defer file.Close()
	w.Header().Set("Etag", `"`+node.Cid().String()+`"`)
	w.Header().Set("Cache-Control", "no-cache") // an upgrade changes the files at the same paths
	w.Header().Set("Content-Security-Policy", "frame-ancestors 'none'")
	http.ServeContent(w, r, name, time.Time{}, file)
	return nil
}
