package console

import (
	"html/template"
	"net/http"
	"strings"

	"github.com/underlay/underlay/feature/accounts"
	"github.com/underlay/underlay/internal/human"
)

// refusedPage is the page for requests that the guard refuses. If the request was an upload, the
// browser's script copies the element "outcome" into the open page.
const refusedPage = `<!DOCTYPE html>
<html lang="en"><meta charset="utf-8"><meta name="viewport" content="width=device-width, initial-scale=1">
<title>{{.Title}} - underlay</title>
<main><h1>{{.Title}}</h1><div id="outcome">
<p class="notice grave" role="alert">{{.Text}} {{.Advice}}</p>
<p>{{range .Links}}<a class="button" href="{{.Path}}">{{.Title}}</a> {{end}}</p></div></main></html>
`

// helpfulLinks returns links to the pages that help after a refusal.
func helpfulLinks(status int) []anchor {
	signIn := anchor{Path: accounts.SignInPath, Title: "Sign in"}
	switch status {
	case http.StatusUnauthorized:
		return []anchor{signIn}
	case http.StatusMisdirectedRequest: // this host has no page of the console
		return nil
	case http.StatusForbidden: // offer only pages that even a tenant may open
		return []anchor{{Path: bucketsRoot, Title: "Buckets"},
			{Path: accounts.AccountPath, Title: "Your account"}, signIn}
	}
	return []anchor{{Path: Root, Title: "Overview"}}
}

// Dialect returns the function with which the guard writes its error responses. That function sends
// an HTML page for the console's paths, and calls the argument others for all other paths.
func Dialect(others accounts.Dialect) accounts.Dialect {
	page := template.Must(template.New("refused").Parse(refusedPage))
	return func(w http.ResponseWriter, r *http.Request, status int, err error) {
		if !strings.HasPrefix(r.URL.Path+"/", Root) {
			others(w, r, status, err)
			return
		}
		w.Header().Set("Content-Security-Policy", securityPolicy)
		w.Header().Set("Content-Type", "text/html; charset=utf-8")
		w.Header().Set("Cache-Control", "no-store")
		w.WriteHeader(status)
		text := err.Error()
		if status == http.StatusUnauthorized && r.Header.Get("Authorization") == "" {
			text = "you are signed out" // the original error text is meant for API clients
		}
		title, advice := explain(status)
		// Rendering fails only if the browser has disconnected.
		_ = page.Execute(w, map[string]any{"Title": title, "Text": human.Visible(sentence(text)),
			"Advice": advice, "Links": helpfulLinks(status)})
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
