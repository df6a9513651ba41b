package pinservice

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"unicode/utf8"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"

	"github.com/underlay/underlay/internal/human"
	"github.com/underlay/underlay/internal/parse"
	"github.com/underlay/underlay/internal/textfile"
	"github.com/underlay/underlay/proxy/fault"
)

// maxBody is the limit of a request body, in bytes. The record must fit into a replicated value.
const maxBody = 48 << 10

// readPin parses the body of a request. Errors name the field.
func readPin(r *http.Request) (Pin, error) {
	raw, err := io.ReadAll(http.MaxBytesReader(nil, r.Body, maxBody))
	if err != nil {
		return Pin{}, fmt.Errorf("read body: %w", err) // too large, or the client has disconnected
	}
	var body struct {
		Cid     *string            `json:"cid"`
		Name    string             `json:"name"`
		Origins []string           `json:"origins"`
		Meta    map[string]*string `json:"meta"`
	}
	raw, err = textfile.Decode(raw)
	if err == nil {
		err = fault.CheckFields(raw, &body, human.Misspelled)
	}
	if err != nil {
		return Pin{}, badField("body", "%w", err)
	}
	decoder := json.NewDecoder(bytes.NewReader(raw))
	if err := decoder.Decode(&body); err != nil {
		return Pin{}, bodyError(err)
	}
	if _, err := decoder.Token(); !errors.Is(err, io.EOF) {
		return Pin{}, badField("body", "more than one JSON value")
	}
	if body.Cid == nil {
		return Pin{}, badField("cid", "is missing")
	}
	pin := Pin{Name: body.Name}
	named, err := parse.CID(*body.Cid)
	if err != nil {
		return pin, badField("cid", "%w", err)
	}
	pin.Cid = clusterapi.NewCid(named)
	if n := utf8.RuneCountInString(pin.Name); n > maxName {
		return pin, badField("name", "%d characters, at most %d", n, maxName)
	}
	pin.Origins, err = parseOrigins(body.Origins)
	if err != nil {
		return pin, err
	}
	pin.Meta, err = parseBodyMeta(body.Meta)
	return pin, err
}

// bodyError converts a JSON decoding error to a client error.
func bodyError(err error) error {
	if wrong, ok := errors.AsType[*json.UnmarshalTypeError](err); ok && wrong.Field != "" {
		return badField(wrong.Field, "must not be a JSON %s", wrong.Value)
	}
	return badField("body", "not a JSON object: %w", err)
}

// parseOrigins parses the addresses of the content. Clients may send more than the specification
// allows, and duplicates. It returns the first maxOrigins distinct addresses.
func parseOrigins(texts []string) ([]clusterapi.Multiaddr, error) {
	var origins []clusterapi.Multiaddr
	for i, s := range texts {
		at := fmt.Sprintf("origins[%d]", i)
		addr, err := ma.NewMultiaddr(s)
		if err != nil {
			return nil, badField(at, "%q is not a multiaddr: %w", s, err)
		}
		if _, err := peer.AddrInfoFromP2pAddr(addr); err != nil {
			return nil, badField(at, "%q does not end with /p2p/ and a peer ID: %w", s, err)
		}
		same := func(o clusterapi.Multiaddr) bool { return o.Value().Equal(addr) }
		if len(origins) < maxOrigins && !slices.ContainsFunc(origins, same) {
			origins = append(origins, clusterapi.NewMultiaddrWithValue(addr))
		}
	}
	return origins, nil
}

func parseBodyMeta(meta map[string]*string) (map[string]string, error) {
	if len(meta) > maxMeta {
		return nil, badField("meta", "%d items, at most %d", len(meta), maxMeta)
	}
	if len(meta) == 0 {
		return nil, nil
	}
	out := make(map[string]string, len(meta))
	for k, v := range meta {
		if v == nil {
			return nil, badField("meta", "the value of %q is not a string", k)
		}
		out[k] = *v
	}
	return out, nil
}
