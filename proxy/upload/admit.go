package upload

import (
	"net/http"

	"github.com/underlay/underlay/proxy/fault"
)

// Admit passes each upload to next with a share of the budget. maxCost returns Request.MaxCost for
// a request with a body, or 0 if it is no upload. refuse sends ErrBusy in the form of the API.
func (b *Budget) Admit(next http.Handler, maxCost func(*http.Request) int64,
	refuse func(w http.ResponseWriter, r *http.Request, status int, err error)) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		upload := Request{Body: r.Body, Length: r.ContentLength, Writer: w}
		if upload.Length != 0 {
			upload.MaxCost = maxCost(r)
		}
		if upload.MaxCost == 0 {
			next.ServeHTTP(w, r)
			return
		}
		address := *r.URL // handlers change it
		err := b.serve(next, r, upload)
		if err == nil {
			return
		}
		*r.URL = address
		for _, name := range []string{"Content-Encoding", "Content-Length", "Location", "Trailer",
			"X-Chunked-Output", "X-Stream-Output", fault.StreamError} {
			w.Header().Del(name)
		}
		if r.ProtoMajor == 1 {
			w.Header().Set("Connection", "close") // or the server would first wait for more of the body
		}
		w.Header().Set("Retry-After", fault.RetryAfter)
		fault.Report(r.Context(), fault.With(http.StatusServiceUnavailable, err))
		refuse(w, r, http.StatusServiceUnavailable, err)
	})
}

// serve serves an upload. If it returns an error, no response has begun.
func (b *Budget) serve(next http.Handler, r *http.Request, upload Request) error {
	share, err := b.Take(r.Context(), upload)
	if err != nil {
		return err
	}
	defer share.Release()
	r = r.WithContext(r.Context())
	r.Body = share
	response := &admittedResponse{ResponseWriter: upload.Writer, share: share}
	next.ServeHTTP(response, r)
	return response.begin()
}

// admittedResponse discards a response that begins after the budget has ended its upload. Handlers
// would report a malformed body or an internal error, which clients do not retry.
type admittedResponse struct {
	http.ResponseWriter
	share *Share
	begun bool
	err   error // of the share, when the response began
}

func (a *admittedResponse) begin() error {
	if !a.begun {
		a.begun = true
		a.err = a.share.Err()
	}
	return a.err
}

// WriteHeader implements http.ResponseWriter.
func (a *admittedResponse) WriteHeader(status int) {
	if status < http.StatusOK || a.begin() == nil {
		a.ResponseWriter.WriteHeader(status)
	}
}

// Write implements http.ResponseWriter.
func (a *admittedResponse) Write(p []byte) (int, error) {
	if a.begin() != nil {
		return len(p), nil
	}
	return a.ResponseWriter.Write(p)
}

// Flush implements http.Flusher.
func (a *admittedResponse) Flush() {
	if a.begin() == nil {
		_ = http.NewResponseController(a.ResponseWriter).Flush() // the next write fails too
	}
}

// Unwrap lets http.ResponseController reach the connection.
func (a *admittedResponse) Unwrap() http.ResponseWriter { return a.ResponseWriter }
