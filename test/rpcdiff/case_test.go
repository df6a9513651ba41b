package rpcdiff

import (
	"net/http"
	"slices"
	"time"

	"github.com/underlay/underlay/test/apidiff"
)

// testCase is a sequence of steps with its own variables. It must store content of its own, because
// all cases share one node.
type testCase struct {
	name  string
	steps []step
}

// step is a request, with rules for reading its response. Build it with rpc and the methods below.
// A variable, written $name, stands for its value in parameters, headers and bodies. Later answers
// have $name in place of a captured value.
type step struct {
	label    string // its name in the table of differences; the command by default
	method   string
	command  string   // below /api/v0/
	params   []string // name=value, in order
	headers  []string // pairs of name and value
	body     body
	captures []apidiff.Capture
	// Regular expressions for text that changes from run to run, in the body and in trailers.
	masks    []string
	omitted  []string      // fields of the response to ignore, such as "header Content-Length"
	filter   string        // a regular expression for the lines to compare; empty: all
	anyOrder bool          // the order of lines does not matter
	repeats  bool          // repeated lines count once
	cut      time.Duration // stops reading an endless answer after this time
}

// rpc returns a step that posts a command, with parameters in the form name=value.
func rpc(command string, params ...string) step {
	// kubo collects blocks in the order of their files, which differs between file systems.
	return step{label: command, method: http.MethodPost, command: command, params: params,
		anyOrder: command == "repo/gc"}
}

func (s step) named(label string) step { s.label = label; return s }
func (s step) by(method string) step   { s.method = method; return s }
func (s step) header(pairs ...string) step {
	s.headers = slices.Concat(s.headers, pairs)
	return s
}
func (s step) with(b body) step { s.body = b; return s }
func (s step) mask(patterns ...string) step {
	s.masks = slices.Concat(s.masks, patterns)
	return s
}
func (s step) omit(fields ...string) step {
	s.omitted = slices.Concat(s.omitted, fields)
	return s
}
func (s step) only(pattern string) step      { s.filter = pattern; return s }
func (s step) inAnyOrder() step              { s.anyOrder = true; return s }
func (s step) withoutRepeats() step          { s.repeats = true; return s }
func (s step) cutAfter(d time.Duration) step { s.cut = d; return s }
func (s step) capture(name, pattern string) step {
	s.captures = slices.Concat(s.captures, []apidiff.Capture{{Name: name, Pattern: pattern}})
	return s
}

type (
	variables = apidiff.Variables
	body      = apidiff.Content
	part      = apidiff.Part
)

// raw is a body with the given content.
func raw(contentType, content string) body { return apidiff.Raw(contentType, content) }

func file(name, content string, headers ...string) part {
	return part{Name: name, ContentType: "application/octet-stream", Body: content, Headers: headers}
}
func dir(name string, headers ...string) part {
	return part{Name: name, ContentType: "application/x-directory", Headers: headers}
}
func symlink(name, target string) part {
	return part{Name: name, ContentType: "application/symlink", Body: target}
}

// form is a multipart body.
func form(parts ...part) body { return apidiff.Form(parts...) }

// content is a multipart body with one file.
func content(text string) body { return form(file("file", text)) }
