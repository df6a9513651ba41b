package rpc

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"mime"
	"mime/multipart"
	"net/http"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/peer/link"
	"github.com/underlay/underlay/proxy/member"
)

// routeReplace sends a configuration for config/replace to the peer that it came from, because it
// contains settings of that peer alone. Otherwise a client that reads, edits and replaces it could
// hit two different peers. A request that names a peer goes there.
func routeReplace(peers link.Members, next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if commandOf(r) != "config/replace" || r.Header.Get(member.Header) != "" {
			next.ServeHTTP(w, r)
			return
		}
		body, err := io.ReadAll(http.MaxBytesReader(nil, r.Body, maxSettings))
		if err != nil {
			writeFailure(w, err)
			return
		}
		r = r.Clone(r.Context())
		node := nodeOf(r.Header.Get("Content-Type"), body)
		if owner := memberOfNode(r.Context(), peers, node); owner != "" {
			r.Header.Set(member.Header, owner.String())
		}
		if len(body) > 0 {
			r.Body = io.NopCloser(bytes.NewReader(body))
		}
		next.ServeHTTP(w, r)
	})
}

// nodeOf returns the peer ID in a configuration, which is the first file of the body, or "".
func nodeOf(contentType string, body []byte) string {
	_, params, err := mime.ParseMediaType(contentType)
	if err != nil {
		return ""
	}
	file, err := multipart.NewReader(bytes.NewReader(body), params["boundary"]).NextPart()
	if err != nil {
		return ""
	}
	var conf struct {
		Identity struct {
			PeerID string `json:"PeerID"`
		} `json:"Identity"`
	}
	_ = json.NewDecoder(file).Decode(&conf) // kubo reports invalid JSON
	return conf.Identity.PeerID
}

// memberOfNode returns the other member whose node has the given ID, or "". A peer and its node
// have different IDs.
func memberOfNode(ctx context.Context, peers link.Members, node string) peer.ID {
	if node == "" {
		return ""
	}
	type idReply struct {
		ID string `json:"ID"`
	}
	id := link.NewMethod[struct{}, idReply](peers, "/node/api/v0/id", link.CallTimeout, nil)
	replies, _ := id.CallOthers(ctx, struct{}{}) // on an error this peer takes the request
	for _, a := range replies {
		if a.Value.ID == node {
			return a.ID
		}
	}
	return ""
}
