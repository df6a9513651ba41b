package storetest

import (
	"bytes"
	"maps"
	"net/http"
	"net/http/httptest"
	"strconv"
)

// OddAnswer is a way in which a proxy or a web server before a bucket answers wrongly.
type OddAnswer struct {
	Name string
	// WrongBytes says that only the content of an object shows the fault.
	WrongBytes bool
	// answer writes the response. forward lets the bucket handle a request.
	answer func(w http.ResponseWriter, r *http.Request, forward forwarder)
}

type forwarder func(*http.Request) *httptest.ResponseRecorder

const (
	webPage       = "<!doctype html><html><head><title>Hi</title></head><body>No site</body></html>"
	errorDocument = "<Error><Code>InternalError</Code><Message>try again</Message></Error>"
	signInPath    = "/sign-in"
)

// OddAnswers returns all rows.
func OddAnswers() []OddAnswer {
	const html, ok = "text/html; charset=utf-8", http.StatusOK
	page := fixed(ok, webPage, "Content-Type", html, "ETag", `"page"`)
	return []OddAnswer{
		{Name: "a web page", answer: fixed(ok, webPage, "Content-Type", html)},
		{Name: "a web page with an ETag", answer: page},
		{Name: "an empty body", answer: fixed(ok, "")},
		{Name: "an error with status 200", answer: fixed(ok, errorDocument)},
		{Name: "JSON", answer: fixed(ok, `{"status": "ok"}`, "Content-Type", "application/json")},
		{Name: "a web page with status 404",
			answer: fixed(http.StatusNotFound, webPage, "Content-Type", html)},
		{Name: "an empty status 404", answer: fixed(http.StatusNotFound, "")},
		{Name: "a bad gateway", answer: fixed(http.StatusBadGateway, webPage, "Content-Type", html)},
		{Name: "a redirect", answer: func(w http.ResponseWriter, r *http.Request, f forwarder) {
			if r.URL.Path == signInPath {
				page(w, r, f)
				return
			}
			http.Redirect(w, r, signInPath, http.StatusFound)
		}},
		{Name: "a truncated body", answer: altered(func(_ *http.Request, body []byte) []byte {
			return body[:len(body)/2]
		})},
		{Name: "an ignored range", answer: withRange("")},
		{Name: "another range", answer: withRange("bytes=1-2")},
		{Name: "wrong bytes", WrongBytes: true,
			answer: altered(func(r *http.Request, body []byte) []byte {
				if KindOf(r) != Get && KindOf(r) != GetRange {
					return body
				}
				return bytes.Repeat([]byte{'?'}, len(body))
			})},
	}
}

// fixed answers without the bucket. header has pairs of names and values.
func fixed(status int, body string,
	header ...string) func(http.ResponseWriter, *http.Request, forwarder) {
	return func(w http.ResponseWriter, _ *http.Request, _ forwarder) {
		for i := 0; i < len(header); i += 2 {
			w.Header().Set(header[i], header[i+1])
		}
		w.Header().Set("Content-Length", strconv.Itoa(len(body)))
		w.WriteHeader(status)
		_, _ = w.Write([]byte(body)) // the client may be gone
	}
}

// altered changes the body of a successful response. If its length changes, none is announced.
func altered(change func(*http.Request, []byte) []byte) func(http.ResponseWriter, *http.Request,
	forwarder) {
	return func(w http.ResponseWriter, r *http.Request, forward forwarder) {
		right := forward(r)
		body := right.Body.Bytes()
		if right.Code < http.StatusMultipleChoices {
			body = change(r, body)
		}
		maps.Copy(w.Header(), right.Header())
		if len(body) != right.Body.Len() {
			w.Header().Del("Content-Length")
		}
		w.WriteHeader(right.Code)
		_, _ = w.Write(body) // the client may be gone
	}
}

// withRange replaces the range of a request.
func withRange(other string) func(http.ResponseWriter, *http.Request, forwarder) {
	return func(w http.ResponseWriter, r *http.Request, forward forwarder) {
		if KindOf(r) == GetRange {
			r.Header.Set("Range", other)
		}
		altered(func(_ *http.Request, body []byte) []byte { return body })(w, r, forward)
	}
}

// Kind is a kind of request.
type Kind string

// The kinds of requests. Any stands for all of them.
const (
	Any         Kind = "any"
	List        Kind = "list"
	Head        Kind = "head"
	Get         Kind = "get"
	GetRange    Kind = "range"
	Put         Kind = "put"
	BeginUpload Kind = "begin"
	PutPart     Kind = "part"
	EndUpload   Kind = "complete"
	Delete      Kind = "delete"
)

// KindOf returns the kind of a request.
func KindOf(r *http.Request) Kind {
	switch query := r.URL.Query(); {
	case query.Has("list-type"):
		return List
	case r.Method == http.MethodHead:
		return Head
	case r.Method == http.MethodDelete:
		return Delete
	case query.Has("uploads"):
		return BeginUpload
	case query.Has("partNumber"):
		return PutPart
	case query.Has("uploadId"):
		return EndUpload
	case r.Method == http.MethodPut:
		return Put
	case r.Header.Get("Range") != "":
		return GetRange
	}
	return Get
}

// AnswerOddly gives an odd answer to all requests of a kind, until Intercept(nil).
func (s *Store) AnswerOddly(odd OddAnswer, to Kind) {
	forward := func(r *http.Request) *httptest.ResponseRecorder {
		right := httptest.NewRecorder()
		s.serve(right, r, nil)
		return right
	}
	s.Intercept(func(w http.ResponseWriter, r *http.Request) bool {
		matches := to == Any || to == KindOf(r) || r.URL.Path == signInPath
		if matches {
			odd.answer(w, r, forward)
		}
		return matches
	})
}
