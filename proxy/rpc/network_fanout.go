package rpc

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"reflect"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/ipfs/go-cid"
	cmds "github.com/ipfs/go-ipfs-cmds"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/peer/link"
	"github.com/underlay/underlay/proxy/access"
	"github.com/underlay/underlay/proxy/fault"
	"github.com/underlay/underlay/proxy/member"
)

// The prefixes under which a peer runs its part of a command for every member.
const (
	fanOutPath    = "/fanout"     // for another member; applies this peer's api.dial_networks
	ownFanOutPath = "/fanout-own" // for this peer, which has already checked the request
)

const (
	// connectGrace is how long swarm/connect waits for the other members after the first success.
	connectGrace = 2 * time.Second
	// connectTimeout bounds a member's attempt to connect, as libp2p bounds a dial.
	connectTimeout = time.Minute
)

// fanOut runs commands on every member. It starts after kubo has checked and parsed the request.
type fanOut struct {
	peers link.Members
}

// wrap runs a command on the other members and then here, and merges their results.
func (f fanOut) wrap(original cmds.Function) cmds.Function {
	return func(req *cmds.Request, res cmds.ResponseEmitter, env cmds.Environment) error {
		ids, err := member.All(req.Context, f.peers)
		if err != nil {
			return NoteFailure(req.Context, err)
		}
		if commandIn(req) == "swarm/connect" {
			return f.connect(req, res, ids)
		}
		ctx, cancel := context.WithTimeout(req.Context, link.CallTimeout)
		defer cancel()
		var others memberResult
		for _, r := range syncs.Parallel(ids[1:],
			func(id peer.ID) memberResult { return f.runOn(ctx, id, req) }) {
			others.Strings = append(others.Strings, r.Strings...)
			others.Keys = append(others.Keys, r.Keys...)
		}
		switch commandIn(req) {
		case "swarm/disconnect":
			res = listEditor{res, others.mergeDisconnects}
		case "bitswap/wantlist":
			res = listEditor{res, others.mergeKeys}
		}
		return original(req, res, env)
	}
}

// connect succeeds if one of the members connects. Otherwise it returns the error of the first,
// which is this peer.
func (f fanOut) connect(req *cmds.Request, res cmds.ResponseEmitter, ids []peer.ID) error {
	ctx, cancel := context.WithCancel(req.Context)
	defer cancel()
	startGrace := sync.OnceFunc(func() { time.AfterFunc(connectGrace, cancel) })
	results := syncs.Parallel(ids, func(id peer.ID) memberResult {
		r := f.runOn(ctx, id, req)
		if r.err == nil {
			startGrace()
		}
		return r
	})
	i := slices.IndexFunc(results, func(r memberResult) bool { return r.err == nil })
	if i < 0 {
		return results[0].err
	}
	fill := func(list reflect.Value) { list.Set(reflect.ValueOf(results[i].Strings)) }
	return listEditor{res, fill}.Emit(req.Command.Type)
}

// memberResult is the output of a command on one member.
type memberResult struct {
	Strings []string  `json:"Strings"` // of swarm/connect and swarm/disconnect
	Keys    []cid.Cid `json:"Keys"`    // of bitswap/wantlist
	err     error
}

// mergeDisconnects replaces this peer's failures for the nodes that another member has dropped.
func (r memberResult) mergeDisconnects(lines reflect.Value) {
	for _, line := range lines.Seq2() {
		action, _, _ := strings.Cut(line.String(), " failure: ")
		if success := action + " success"; slices.Contains(r.Strings, success) {
			line.SetString(success)
		}
	}
}

// mergeKeys adds the other members' CIDs to this peer's, each once.
func (r memberResult) mergeKeys(list reflect.Value) {
	keys := append(list.Interface().([]cid.Cid), r.Keys...)
	slices.SortFunc(keys, func(a, b cid.Cid) int {
		return strings.Compare(a.KeyString(), b.KeyString())
	})
	list.Set(reflect.ValueOf(slices.Compact(keys)))
}

// runOn runs a command on one member. It reports the member as missing from the response if the
// member has not run the command to its end.
func (f fanOut) runOn(ctx context.Context, id peer.ID, req *cmds.Request) (r memberResult) {
	prefix := fanOutPath
	if id == f.peers.ID() {
		prefix = ownFanOutPath
	}
	query := url.Values{"arg": req.Arguments}
	if of, ok := req.Options["peer"].(string); ok { // of bitswap/wantlist
		query.Set("peer", of)
	}
	status, err := f.post(ctx, id, prefix, req, query, &r)
	if err != nil && status != http.StatusInternalServerError {
		member.ReportMissing(ctx, id)
	}
	r.err = err
	return r
}

// post sends a command to a member. The status is 0 if there is no response.
func (f fanOut) post(ctx context.Context, id peer.ID, prefix string, req *cmds.Request,
	query url.Values, result *memberResult) (status int, err error) {
	r, err := http.NewRequestWithContext(ctx, http.MethodPost,
		"http://"+id.String()+prefix+access.CommandPath+commandIn(req)+"?"+query.Encode(), nil)
	if err != nil {
		return 0, err
	}
	resp, err := f.peers.Transport().RoundTrip(r)
	if err != nil {
		return 0, fmt.Errorf("run %s on peer %s: %w", commandIn(req), id, err)
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return resp.StatusCode, fault.KuboOf(resp)
	}
	for results := json.NewDecoder(resp.Body); err == nil; { // an early close would end the command
		err = results.Decode(result)
	}
	if errors.Is(err, io.EOF) {
		err = nil
	}
	return resp.StatusCode, err
}

// detachFromCaller lets a command continue after the calling member has stopped waiting for it,
// unless stopping is cancelled.
func detachFromCaller(stopping context.Context, next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(r.Context()), connectTimeout)
		defer cancel()
		defer context.AfterFunc(stopping, func() { context.AfterFunc(r.Context(), cancel) })()
		next.ServeHTTP(w, r.WithContext(ctx))
	})
}
