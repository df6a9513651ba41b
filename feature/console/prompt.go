package console

import (
	"net/http"
	"net/url"

	wire "github.com/underlay/underlay/api"
)

// prompt asks the user to confirm or choose before an action continues. An action returns it as its
// error, and the template "question" shows it.
type prompt struct {
	Title, Text string
	Link        *anchor // to the content that would be replaced
	Warnings    []wire.Warning
	Answers     []promptButton // the user can always cancel too

	// The form sends Fields to Action, with the answer in the field "do". Without an Action, the
	// script for uploads takes the answer.
	Action string
	Fields url.Values
}

// promptButton is one possible answer to a prompt.
type promptButton struct {
	Value, Title string
	Main         bool
}

// Error implements error.
func (q *prompt) Error() string { return q.Title }

// HTTPStatus returns the status of the page, which says that nothing has changed yet.
func (q *prompt) HTTPStatus() int { return http.StatusConflict }
