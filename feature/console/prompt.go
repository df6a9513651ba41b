package console

import (
	"net/http"
	"net/url"

	"github.com/underlay/underlay/api"
)

// prompt asks the user to confirm or choose before an action continues. An action returns it as its
// error, and the template "question" shows it.
type prompt struct {
	Title, Text string
	Link        *anchor // a link to the content that would be replaced, or nil
	Warnings    []api.Warning
	Answers     []promptButton // the prompt's buttons, apart from Cancel, which is always there

	// Action is the URL to which the prompt's form sends Fields, with the answer in the field "do". If
	// Action is empty, the browser's upload script handles the answer.
	Action string
	Fields url.Values
}

// promptButton is one possible answer to a prompt.
type promptButton struct {
	Value, Title string
	Main         bool
}

// Error implements error.
func (p *prompt) Error() string { return p.Title }

// HTTPStatus returns 409, which tells the client that the action has not been applied yet.
func (p *prompt) HTTPStatus() int { return http.StatusConflict }
