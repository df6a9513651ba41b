package console

import (
	"html/template"
	"net/http"
	"strings"

	"github.com/underlay/underlay/proxy/access"
)

// refusedPage is the page for users without access. It has no style, because the stylesheets need
// access too.
const refusedPage = `<!DOCTYPE html>
<html lang="en"><meta charset="utf-8"><meta name="viewport" content="width=device-width, initial-scale=1">
<title>Access denied - underlay</title>
<main><h1>Access denied</h1><p>{{.}}</p><p><a href="` + Root + `">Try again</a>, or ask an
administrator for access.</p></main></html>
`

// Dialect refuses requests for the console with an HTML page, and all others in the given dialect.
func Dialect(others access.Dialect) access.Dialect {
	page := template.Must(template.New("refused").Parse(refusedPage))
	return func(w http.ResponseWriter, r *http.Request, status int, text string) {
		if !strings.HasPrefix(r.URL.Path+"/", Root) {
			others(w, r, status, text)
			return
		}
		w.Header().Set("Content-Security-Policy", policy)
		w.Header().Set("Content-Type", "text/html; charset=utf-8")
		w.Header().Set("Cache-Control", "no-store")
		w.WriteHeader(status)
		_ = page.Execute(w, text) // fails only if the browser has disconnected
	}
}

// FromRoot redirects browsers from / to the console. All other requests go to next.
func FromRoot(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/" && r.Method == http.MethodGet &&
			strings.Contains(r.Header.Get("Accept"), "text/html") {
			http.Redirect(w, r, Root, http.StatusSeeOther)
			return
		}
		next.ServeHTTP(w, r)
	})
}
