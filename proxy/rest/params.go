package rest

import (
	"net/http"
	"strconv"
	"strings"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/boxo/path"

	"github.com/underlay/underlay/internal/parse"
	"github.com/underlay/underlay/proxy/fault"
	"github.com/underlay/underlay/proxy/member"
)

// badRequest returns an error with status 400.
func badRequest(format string, args ...any) error {
	return fault.Errorf(http.StatusBadRequest, format, args...)
}

// parameters lists the parameters whose misspellings are refused.
func parameters() []string {
	return []string{
		"after", "all-peers", "chunker", "cid-version", "cids", "consistency", "dry-run", "expire-at",
		"expire-in", "filter", "force", "format", "collect", "hash", "hidden",
		"layout", "limit", "local", "mode", "name", "name-prefix", "no-pin", "nocopy", "origins",
		"cid-profile", "pin-update", "pins-only", "progress", "raw-leaves",
		"recursive", "repair", "replication", "replication-max", "replication-min", "rule", "shard",
		"shard-size", "since", "stream-channels", "take-over", "type",
		"name-roots", "no-pins", "user-allocations", "wrap-with-directory", "all-owners",
	}
}

// allParameters lists the parameters of all routes.
func allParameters() []string {
	return append(parameters(), "at", "base", "bucket", "cold", "meta-", "pin", "reset",
		member.Parameter)
}

func cidParam(r *http.Request) (clusterapi.Cid, error) {
	text := r.PathValue("hash")
	c, err := clusterapi.DecodeCid(text)
	if err == nil {
		return c, nil
	}
	if found, parseErr := parse.CID(text); parseErr == nil {
		return clusterapi.NewCid(found), nil
	}
	return clusterapi.CidUndef, badRequest("error decoding Cid: %w", err)
}

// pathParam returns the IPFS path of a request, such as /ipfs/CID/a/b.
func pathParam(r *http.Request) (string, error) {
	below := strings.TrimSuffix(r.PathValue("path"), "/")
	p, err := path.NewPath("/" + r.PathValue("keyType") + "/" + below)
	if err != nil {
		return "", badRequest("error parsing path: %w", err)
	}
	return p.String(), nil
}

// localParam reports whether the request is for this peer alone.
func localParam(r *http.Request) (bool, error) { return BoolParam(r, "local") }

// BoolParam reads a boolean parameter; absent is false.
func BoolParam(r *http.Request, name string) (bool, error) {
	v := r.URL.Query().Get(name)
	if v == "" {
		return false, nil
	}
	return fault.ParseBool(name, v)
}

// LimitParam reads the parameter limit, which has a default and a maximum.
func LimitParam(r *http.Request, fallback, limit int) (int, error) {
	text := r.URL.Query().Get("limit")
	if text == "" {
		return fallback, nil
	}
	n, err := strconv.Atoi(text)
	if err != nil || n < 1 || n > limit {
		return 0, badRequest("parameter limit invalid: %q is not a number from 1 to %d", text, limit)
	}
	return n, nil
}

// pinTypes parses the filter of /allocations. It refuses unknown types, because the result of a
// misspelt filter would look like an empty pinset.
func pinTypes(s string) (clusterapi.PinType, error) {
	var filter clusterapi.PinType
	for f := range strings.SplitSeq(s, ",") {
		t := clusterapi.PinTypeFromString(f)
		if t == clusterapi.BadType {
			return clusterapi.BadType, badRequest("invalid filter value %q", f)
		}
		filter |= t
	}
	return filter, nil
}

// statuses parses the filter of /pins; empty means all.
func statuses(s string) (clusterapi.TrackerStatus, error) {
	filter := clusterapi.TrackerStatusUndefined
	if s == "" {
		return filter, nil
	}
	for f := range strings.SplitSeq(s, ",") {
		st := clusterapi.TrackerStatusFromString(f)
		if st == clusterapi.TrackerStatusUndefined {
			return filter, badRequest("invalid filter value %q", f)
		}
		filter |= st
	}
	return filter, nil
}

func cids(s string) ([]clusterapi.Cid, error) {
	var cids []clusterapi.Cid
	for f := range strings.SplitSeq(s, ",") {
		c, err := parse.CID(f)
		if err != nil {
			return nil, badRequest("parameter cids invalid: %w", err)
		}
		cids = append(cids, clusterapi.NewCid(c))
	}
	return cids, nil
}
