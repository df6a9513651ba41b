package storetest

import (
	"bytes"
	"encoding/hex"
	"encoding/xml"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"testing/iotest"
	"time"
)

// request is a request with its whole body.
type request struct {
	*http.Request
	bucket, key string
	body        []byte
}

// A reply writes a response. It runs without the store's lock, because a client may read slowly.
type reply func(http.ResponseWriter)

// Write sends the refusal.
func (r Refusal) Write(w http.ResponseWriter) {
	w.WriteHeader(r.Status)
	document(struct {
		XMLName       xml.Name `xml:"Error"`
		Code, Message string
	}{Code: r.Code, Message: r.Message})(w)
}

func refuse(status int, code, message string) reply { return Refusal{status, code, message}.Write }

func document(v any) reply {
	return func(w http.ResponseWriter) { _ = xml.NewEncoder(w).Encode(v) } // the client may be gone
}

func noContent(w http.ResponseWriter) { w.WriteHeader(http.StatusNoContent) }

// ServeHTTP implements [http.Handler]. The bucket is in the path, or in the host's name.
func (s *Store) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var hook Hook
	s.locked(func() { s.requests, hook = s.requests+1, s.hook })
	s.serve(w, r, hook)
}

func (s *Store) serve(w http.ResponseWriter, r *http.Request, hook Hook) {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		refuse(http.StatusBadRequest, "IncompleteBody", err.Error())(w)
		return
	}
	r.Body = io.NopCloser(bytes.NewReader(body))
	if hook != nil {
		if hook(w, r) {
			return
		}
		if changed, _ := io.ReadAll(r.Body); len(changed) > 0 { // it is in memory
			body = changed
		}
	}
	if s.provider.RewritesEncoding {
		r.Header.Set("Accept-Encoding", r.Header.Get("Accept-Encoding")+",gzip(gfe)")
	}
	q := request{Request: r, bucket: Bucket, key: strings.TrimPrefix(r.URL.Path, "/"), body: body}
	if !strings.HasPrefix(r.Host, Bucket+".") {
		q.bucket, q.key, _ = strings.Cut(q.key, "/")
	}
	var answer reply
	s.locked(func() {
		if answer = s.admit(q); answer == nil {
			answer = s.route(q)
		}
	})
	answer(w)
}

// admit returns the refusal that applies to any operation, or nil.
func (s *Store) admit(r request) reply {
	if s.proxied && !strings.HasPrefix(r.RequestURI, "http://") {
		return refuse(http.StatusForbidden, "AccessDenied", "the request has bypassed the proxy")
	}
	if s.refusals > 0 {
		s.refusals--
		refusal, wait := s.refusal, s.wait
		return func(w http.ResponseWriter) {
			if wait != "" {
				w.Header().Set("Retry-After", wait)
			}
			refusal.Write(w)
		}
	}
	if refusal := s.authenticate(r); refusal != nil {
		return refusal
	}
	if r.bucket != Bucket {
		return refuse(http.StatusNotFound, "NoSuchBucket", "no such bucket")
	}
	if s.provider.RefusesOperationName && r.URL.Query().Has("x-id") {
		return refuse(http.StatusBadRequest, "InvalidArgument", "the parameter x-id is invalid")
	}
	for name := range r.Header {
		if s.provider.Checksums == Refused && strings.HasPrefix(name, "X-Amz-Checksum-") {
			return s.provider.Unsupported.Write
		}
	}
	return nil
}

func (s *Store) route(r request) reply {
	query := r.URL.Query()
	switch {
	case r.key == "" && r.Method == http.MethodGet && query.Get("list-type") == "2":
		return s.list(query.Get("prefix"), query.Get("continuation-token"))
	case r.key == "" && r.Method == http.MethodGet && query.Has("lifecycle"):
		return s.lifecycle()
	case r.key == "":
	case r.Method == http.MethodGet, r.Method == http.MethodHead:
		return s.read(r)
	case s.isProtected(r.key):
		return s.lockRefusal.Write
	case query.Has("uploadId"):
		return s.continueUpload(r, query.Get("uploadId"))
	case r.Method == http.MethodPost && query.Has("uploads"):
		return s.beginUpload(r)
	case r.Method == http.MethodPut:
		return s.write(r)
	case r.Method == http.MethodDelete:
		s.remove(r.key)
		return noContent
	}
	return refuse(http.StatusNotImplemented, "NotImplemented", "the stand-in lacks this operation")
}

func (s *Store) list(prefix, token string) reply {
	type entry struct {
		Key, ETag, StorageClass string
		Size                    int
	}
	var page struct {
		XMLName               xml.Name `xml:"ListBucketResult"`
		IsTruncated           bool
		NextContinuationToken string `xml:",omitempty"`
		Contents              []entry
	}
	after, err := hex.DecodeString(token)
	if err != nil {
		return refuse(http.StatusBadRequest, "InvalidArgument", "the token is invalid")
	}
	keys := slices.DeleteFunc(s.below(prefix), func(key string) bool { return key <= string(after) })
	if page.IsTruncated = len(keys) > s.page; page.IsTruncated {
		keys = keys[:s.page]
		page.NextContinuationToken = hex.EncodeToString([]byte(keys[s.page-1]))
	}
	for _, key := range keys {
		o := s.objects[key]
		page.Contents = append(page.Contents, entry{key, o.etag, o.class, len(o.data)})
	}
	return document(page)
}

func (s *Store) read(r request) reply {
	found, get := s.objects[r.key], r.Method == http.MethodGet
	if found == nil {
		return refuse(http.StatusNotFound, "NoSuchKey", "no such object")
	}
	o, expiry := *found, s.expiryHeader()
	first, _, _ := strings.Cut(strings.TrimPrefix(r.Header.Get("Range"), "bytes="), "-")
	start, err := strconv.Atoi(first)
	switch match := r.Header.Get("If-Match"); {
	case o.frozen && get:
		return refuse(http.StatusForbidden, "InvalidObjectState", "the object is archived")
	case match != "" && match != o.etag:
		return refuse(http.StatusPreconditionFailed, "PreconditionFailed", "the object has changed")
	case err == nil && start >= len(o.data):
		return refuse(http.StatusRequestedRangeNotSatisfiable, "InvalidRange", "no such range")
	}
	broken := get && s.breaks > 0
	if broken {
		s.breaks--
	}
	return func(w http.ResponseWriter) {
		maps.Copy(w.Header(), o.metadata)
		maps.Copy(w.Header(), expiry)
		w.Header().Set("ETag", o.etag)
		if o.class != "STANDARD" {
			w.Header().Set("X-Amz-Storage-Class", o.class)
		}
		w.Header().Set("Content-Type", "application/octet-stream")
		if broken {
			w = &halfWriter{ResponseWriter: w}
		}
		http.ServeContent(w, r.Request, "", time.Time{}, bytes.NewReader(o.data))
	}
}

// halfWriter sends half of the announced body. The server then closes the connection.
type halfWriter struct {
	http.ResponseWriter
	sent int
}

func (h *halfWriter) Write(p []byte) (int, error) {
	length, _ := strconv.Atoi(h.Header().Get("Content-Length")) // ServeContent has set it
	n, err := h.ResponseWriter.Write(p[:min(len(p), length/2-h.sent)])
	if h.sent += n; err == nil && n < len(p) {
		err = io.ErrShortWrite
	}
	return n, err
}

// inMemory is a transport that calls a store.
type inMemory struct{ to *Store }

func (m inMemory) RoundTrip(r *http.Request) (*http.Response, error) {
	in := r.Clone(r.Context())
	if in.Host == "" {
		in.Host = in.URL.Host
	}
	if in.Body == nil {
		in.Body = http.NoBody
	}
	defer in.Body.Close()
	if err := r.Context().Err(); err != nil {
		return nil, err
	}
	recorder := httptest.NewRecorder()
	m.to.ServeHTTP(recorder, in)
	response := recorder.Result()
	response.Request = r
	if response.ContentLength < 0 && recorder.Body.Len() == 0 && r.Method == http.MethodPut {
		response.ContentLength = 0 // as net/http's server announces it
	}
	if r.Method == http.MethodHead {
		response.Body = http.NoBody
	} else if response.ContentLength > int64(recorder.Body.Len()) {
		response.Body = io.NopCloser(
			io.MultiReader(response.Body, iotest.ErrReader(io.ErrUnexpectedEOF)))
	}
	return response, nil
}
