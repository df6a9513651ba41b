package policy

import (
	"net/http"

	boxo "github.com/ipfs/boxo/gateway"
	"github.com/ipfs/boxo/path"
	"github.com/ipfs/go-cid"
)

// Wrap refuses requests for denied content paths before any work is done for them.
func (p *Policy) Wrap(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if v := p.request(r.URL.Path); v.Denied {
			p.refusals.Add(1)
			p.log.Debug("a request was refused", "path", r.URL.Path, "list", v.List, "rule", v.Rule)
			http.Error(w, v.Message(), v.Status)
			return
		}
		next.ServeHTTP(w, r)
	})
}

// Check returns an error wrapping [Denied] if a content path is denied. It does no lookups.
func (p *Policy) Check(path string) error { return p.refuse(path, p.request(path)) }

// Denies reports whether Check would fail. It counts no refusal.
func (p *Policy) Denies(path string) bool { return p.request(path).Denied }

// CheckBlock returns an error wrapping [Denied] if a block is denied.
func (p *Policy) CheckBlock(c cid.Cid) error {
	if v := p.Block(c); v.Denied {
		return p.refuse(c.String(), v)
	}
	return nil
}

// request returns the result for the path of a request.
func (p *Policy) request(text string) Result {
	r := p.rules.Load()
	if len(r.lists) == 0 || r.paths.has(text) {
		return Result{}
	}
	of, err := path.NewPath(text)
	if err != nil {
		return Result{} // the handler reports the invalid path
	}
	return r.path(of)
}

// Message returns the public text of a refusal.
func (r Result) Message() string {
	if r.Status == http.StatusUnavailableForLegalReasons {
		return "This content is not available from this gateway for legal reasons."
	}
	return "This content is not available from this gateway: its operators do not serve it."
}

// Denied is the error for denied content.
type Denied struct {
	What string // a path or a CID
	Result
}

// Error contains only public information. Boxo's gateway recognizes denied content by this
// text, even if a wrapper has kept only the text.
func (d *Denied) Error() string { return d.What + " is blocked and cannot be provided" }

// refuse returns the error for a result, or nil if it denies nothing.
func (p *Policy) refuse(what string, r Result) error {
	if !r.Denied {
		return nil
	}
	p.refusals.Add(1)
	return boxo.NewErrorStatusCode(&Denied{What: what, Result: r}, r.Status)
}
