package link

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/internal/syncs"
)

// This file lets members call each other's typed methods, over HTTP on the private network.
//
// Promise: a member that is down, slow or failing delays a call for its timeout at most, and does
// not hide the replies of the others. The request's account and trace travel with it. A handler's
// error keeps its status and its code, whichever member has replied.
//
// Not promised: retries, or authorization. Members trust each other.
//
// The paths and JSON of methods are a protocol between releases: add fields, but change none.

// CallTimeout is the usual time limit for a short reply.
const CallTimeout = 5 * time.Second

// maxRequestBytes bounds the size of a method's request in bytes.
const maxRequestBytes = 8 << 20

// Members gives access to the members of the cluster.
type Members interface {
	// ID returns this peer's ID.
	ID() peer.ID
	// MemberNames returns the names of all members, this peer included.
	MemberNames(ctx context.Context) (map[peer.ID]string, error)
	// Transport returns a transport for HTTP requests to members, including this peer. The host of a
	// request's URL is the member's ID.
	Transport() http.RoundTripper
	// Handle serves the members' requests that match a pattern of http.ServeMux.
	Handle(pattern string, h http.Handler)
}

// Method sends a request of type Q to members, which return a reply of type A. It is safe for
// concurrent use.
//
// Both are sent as JSON, with three exceptions. A []byte is sent unchanged. A request that is a
// struct becomes the URL's query parameters, so its fields must be strings in JSON. A reply of type
// struct{} is sent as the status 204.
type Method[Q, A any] struct {
	members Members
	path    string
	timeout time.Duration
	handle  func(context.Context, Q) (A, error)
}

// NewMethod returns the method with the given URL path, and registers handle as this peer's handler
// for it. If the function is nil, the caller must serve the path itself, and the path may include
// query parameters. A timeout of 0 means none.
func NewMethod[Q, A any](m Members, path string, timeout time.Duration,
	handle func(context.Context, Q) (A, error)) *Method[Q, A] {
	q := &Method[Q, A]{members: m, path: path, timeout: timeout, handle: handle}
	if handle != nil {
		m.Handle(path, http.HandlerFunc(q.serve))
	}
	return q
}

// Call returns the reply of one member, which may be this peer.
func (m *Method[Q, A]) Call(ctx context.Context, id peer.ID, in Q) (out A, err error) {
	if m.timeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, m.timeout)
		defer cancel()
	}
	if id == m.members.ID() && m.handle != nil {
		return m.handle(ctx, in)
	}
	target := m.path
	body, err := encode(in)
	if err == nil && inURL[Q]() {
		target, err = withParameters(target, body)
		body = nil
	}
	if err != nil {
		return out, fmt.Errorf("encode the question %s: %w", m.path, err)
	}
	body, err = Post(ctx, m.members.Transport(), id, target, body)
	if err != nil || isEmpty[A]() {
		return out, err
	}
	if err := decode(body, &out); err != nil {
		return *new(A), fmt.Errorf("read the answer of peer %s: %w", id, err)
	}
	return out, nil
}

// Reply is the reply of one member, or the error that prevented it.
type Reply[A any] struct {
	ID    peer.ID
	Name  string
	Value A
	Err   error
}

// Label returns the member's name, or its ID if it has no name.
func (r Reply[A]) Label() string { return cmp.Or(r.Name, r.ID.String()) }

// CallAll calls all members concurrently, and sorts their replies by name. It fails only if this
// peer cannot list the members.
func (m *Method[Q, A]) CallAll(ctx context.Context, in Q) ([]Reply[A], error) {
	return m.callAllBut(ctx, "", in)
}

// CallOthers calls all members except this peer, in the same way as CallAll.
func (m *Method[Q, A]) CallOthers(ctx context.Context, in Q) ([]Reply[A], error) {
	return m.callAllBut(ctx, m.members.ID(), in)
}

func (m *Method[Q, A]) callAllBut(ctx context.Context, skip peer.ID, in Q) ([]Reply[A], error) {
	names, err := m.members.MemberNames(ctx)
	if err != nil {
		return nil, fmt.Errorf("list the members: %w", err)
	}
	delete(names, skip)
	ids := slices.SortedFunc(maps.Keys(names), func(a, b peer.ID) int {
		return cmp.Or(cmp.Compare(names[a], names[b]), cmp.Compare(a, b))
	})
	return syncs.Parallel(ids, func(id peer.ID) Reply[A] {
		value, err := m.Call(ctx, id, in)
		return Reply[A]{id, names[id], value, err}
	}), nil
}

// serve handles another member's call.
func (m *Method[Q, A]) serve(w http.ResponseWriter, r *http.Request) {
	var in Q
	body, err := io.ReadAll(http.MaxBytesReader(nil, r.Body, maxRequestBytes))
	if inURL[Q]() {
		body, err = parameters(r)
	}
	if err == nil {
		err = decode(body, &in)
	}
	if err != nil {
		http.Error(w, "invalid question: "+err.Error(), http.StatusBadRequest)
		return
	}
	out, err := m.handle(r.Context(), in)
	if err == nil {
		body, err = encode(out)
	}
	switch {
	case err != nil:
		WriteError(w, err)
	case isEmpty[A]():
		w.WriteHeader(http.StatusNoContent)
	default:
		// If the reply cannot be written, the calling member has disconnected, so nobody can be told.
		_, _ = w.Write(body)
	}
}

// inURL reports whether a request of type Q is sent as query parameters. That applies to structs,
// except those with their own JSON encoding, such as CIDs.
func inURL[Q any]() bool {
	t := reflect.TypeFor[Q]()
	return t.Kind() == reflect.Struct && !t.Implements(reflect.TypeFor[json.Marshaler]())
}

func isEmpty[A any]() bool { return reflect.TypeFor[A]() == reflect.TypeFor[struct{}]() }

func encode(v any) ([]byte, error) {
	if raw, ok := v.([]byte); ok {
		return raw, nil
	}
	return json.Marshal(v)
}

func decode(data []byte, into any) error {
	if raw, ok := into.(*[]byte); ok {
		*raw = data
		return nil
	}
	return json.Unmarshal(data, into)
}

// withParameters appends the fields of a JSON object to a path, as query parameters.
func withParameters(path string, object []byte) (string, error) {
	var fields map[string]string
	err := json.Unmarshal(object, &fields)
	path, fixed, _ := strings.Cut(path, "?")
	// Parsing cannot fail, because the path and its query are constants in this program.
	query, _ := url.ParseQuery(fixed)
	for name, value := range fields {
		query.Set(name, value)
	}
	return path + "?" + query.Encode(), err
}

// parameters returns the parameters of a request as a JSON object.
func parameters(r *http.Request) ([]byte, error) {
	fields := make(map[string]string)
	for name, values := range r.URL.Query() {
		fields[name] = values[0]
	}
	return json.Marshal(fields)
}
