package rpcdiff

import (
	"fmt"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strings"

	"github.com/underlay/underlay/test/apidiff"
)

// normalise captures variables and makes a response comparable. Names replace the values that
// belong to the target, such as its identity, those that earlier steps have captured, and masked
// text.
func (tg *target) normalise(s step, r reply, vars variables) apidiff.Response {
	known := maps.Clone(vars)
	a := vars.Capture(s.captures, r.body)
	own := strings.NewReplacer(tg.own...)
	clean := func(text string) string {
		// Protobuf puts either kind of space into its errors, by chance.
		return strings.ReplaceAll(own.Replace(known.Names(text)), "\u00a0", " ")
	}
	for name := range r.Header {
		a["header "+name] = clean(strings.Join(r.Header.Values(name), "\n"))
	}
	for name := range r.Trailer {
		if value := strings.Join(r.Trailer.Values(name), "\n"); value != "" {
			a["trailer "+name] = apidiff.Mask(s.masks, clean(value))
		}
	}
	a["status"], a["body"], a["framing"] = fmt.Sprint(r.StatusCode),
		apidiff.Mask(s.masks, clean(r.body)), framing(s, r.Response)
	if r.cut {
		a["cut"] = s.cut.String()
	}
	if r.aborted {
		a["aborted"] = "yes"
	}
	if s.filter != "" {
		a["body"] = strings.Join(regexp.MustCompile("(?m)^.*("+s.filter+").*$").FindAllString(
			a["body"], -1), "\n")
	}
	if s.repeats {
		a["body"] = apidiff.Distinct(a["body"])
	}
	if s.anyOrder {
		a["body"] = apidiff.Sorted(a["body"])
	}
	for _, name := range slices.Concat(s.omitted, []string{"header Date", "header Content-Length"}) {
		delete(a, name)
	}
	return a
}

// framing returns how the response marks the end of its body, and whether it closes the connection.
// After a request with a body the latter is ignored, because kubo closes the connection if it
// answers before it has read the whole request.
func framing(s step, r *http.Response) string {
	how := "chunked"
	if r.ContentLength >= 0 {
		how = "length"
	}
	if r.Close && s.body == nil {
		how += ", close"
	}
	return how
}
