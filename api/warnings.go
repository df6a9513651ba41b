package api

import "fmt"

// Warning is a mistake in the _redirects or _headers file of a website.
type Warning struct {
	File string `json:"file"`
	Line int    `json:"line,omitempty"` // 0: the whole file
	Text string `json:"text"`
	// Kind identifies the problem for programs. It is empty for a mistake in a rule file.
	Kind string `json:"kind,omitempty"`
	// Breaks says that publishing would break the website. Interactive clients ask first.
	Breaks bool `json:"breaks,omitempty"`
}

// String returns the warning with its location.
func (w Warning) String() string {
	if w.Line == 0 {
		return w.File + ": " + w.Text
	}
	return fmt.Sprintf("%s, line %d: %s", w.File, w.Line, w.Text)
}
