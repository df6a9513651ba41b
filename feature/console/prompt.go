package console

import (
	"net/http"
	"net/url"

	wire "github.com/underlay/underlay/api"
)

// prompt is the input of the template that asks the user before an action goes on. An action
// returns it as its error.
type prompt struct {
	Title, Text string
	Link        *anchor // to the content that would be replaced
	Warnings    []wire.Warning
	Answers     []reply // the user can always cancel too

	// The form sends Fields to Action, with the answer in the field "do". Without an Action, the
	// script for uploads takes the answer.
	Action string
	Fields url.Values
}

// reply is a button of a question.
type reply struct {
	Value, Title string
	Main         bool
}

// Error implements error.
func (q *prompt) Error() string { return q.Title }

// HTTPStatus returns the status of the page, which says that nothing has changed yet.
func (q *prompt) HTTPStatus() int { return http.StatusConflict }
