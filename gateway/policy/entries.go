package policy

import (
	"bytes"
	"errors"
	"fmt"
	"net/url"
	"strings"
)

// clusterList is the name of the cluster's own list.
const clusterList = "cluster"

// readEntries turns the cluster's entries into a list. It checks each one separately, so that the
// error names the invalid ones and the others are in force.
func readEntries(entries []Entry) (*list, error) {
	var text bytes.Buffer
	var faults []error
	for _, e := range entries {
		line := e.line()
		if l, err := readList(clusterList, []byte(line)); err != nil || l.size != 1 {
			faults = append(faults, fmt.Errorf("entry %q is not a rule", e.Rule))
			continue
		}
		text.WriteString(line)
	}
	l, err := readList(clusterList, text.Bytes())
	if err != nil {
		return nil, errors.Join(append(faults, err)...)
	}
	l.recursive = true
	return l, errors.Join(faults...)
}

// line returns the entry as a line of a denylist. Spaces, asterisks and escapes are special there,
// so the parts are encoded.
func (e Entry) line() string {
	rule := e.Rule
	if !strings.HasPrefix(rule, "//") {
		parts := strings.Split(rule, "/")
		for i, part := range parts {
			parts[i] = strings.ReplaceAll(url.QueryEscape(part), "+", "%20") // a + has two readings
		}
		rule = strings.Join(parts, "/")
	}
	if e.Status != 0 {
		rule = fmt.Sprintf("%s %s=%d", rule, statusHint, e.Status)
	}
	return rule + "\n"
}
