package restdiff

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/underlay/underlay/test/apidiff"
)

// normalise captures variables and makes a response comparable. Names replace the values that
// belong to the target, such as its identities, those that earlier steps have captured, and masked
// text.
func (tg *target) normalise(s step, got apidiff.Response, vars variables) apidiff.Response {
	got = withoutCodes(got)
	known := maps.Clone(vars)
	a := vars.Capture(s.captures, got[apidiff.Body])
	own := strings.NewReplacer(tg.own...)
	masks := slices.Concat(s.masks, commonMasks())
	for field, text := range got {
		if field == apidiff.Body && s.repeats {
			text = apidiff.Distinct(text)
		}
		a[field] = apidiff.Mask(masks, known.Names(own.Replace(text)))
	}
	a[apidiff.Body] = canonical(choose(s.part, a[apidiff.Body]))
	if s.anyOrder {
		a[apidiff.Body] = apidiff.Sorted(a[apidiff.Body])
	}
	for _, name := range slices.Concat(s.omitted, []string{"header Date", "header Content-Length"}) {
		delete(a, name)
	}
	return a
}

var errorCode = regexp.MustCompile(`,"error_code":"\w+"`)

// withoutCodes removes the code of an error, which our API adds to every error of the stock one.
func withoutCodes(got apidiff.Response) apidiff.Response {
	got = maps.Clone(got)
	delete(got, "trailer X-Stream-Code")
	if body, ok := got[apidiff.Body]; ok {
		got[apidiff.Body] = errorCode.ReplaceAllString(body, "")
	}
	return got
}

// choose returns the entries of a JSON list, or the lines, that contain part.
func choose(part, body string) string {
	var list []json.RawMessage
	if part == "" {
		return body
	}
	if json.Unmarshal([]byte(body), &list) == nil {
		return render(slices.DeleteFunc(list, func(item json.RawMessage) bool {
			return !bytes.Contains(item, []byte(part))
		}))
	}
	return strings.Join(slices.DeleteFunc(strings.SplitAfter(body, "\n"), func(line string) bool {
		return !strings.Contains(line, part)
	}), "")
}

// canonical sorts the members of JSON objects, and the peers in lists of peers. It returns other
// bodies unchanged.
func canonical(body string) string {
	var value any
	decoder := json.NewDecoder(strings.NewReader(body))
	decoder.UseNumber()
	if decoder.Decode(&value) != nil || decoder.More() {
		return body
	}
	sortPeers(value)
	var out bytes.Buffer
	encoder := json.NewEncoder(&out)
	encoder.SetEscapeHTML(false)
	if encoder.Encode(value) != nil {
		return body
	}
	return out.String()
}

func sortPeers(value any) {
	switch value := value.(type) {
	case []any:
		for _, item := range value {
			sortPeers(item)
		}
	case map[string]any:
		for name, item := range value {
			if list, ok := item.([]any); ok &&
				slices.Contains([]string{"allocations", "user_allocations", "cluster_peers"}, name) {
				slices.SortFunc(list, func(a, b any) int {
					return strings.Compare(fmt.Sprint(a), fmt.Sprint(b))
				})
			}
			sortPeers(item)
		}
	}
}
