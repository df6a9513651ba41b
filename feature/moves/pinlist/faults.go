package pinlist

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"strings"
	"unicode/utf8"

	"github.com/underlay/underlay/internal/textfile"
)

// optionError is a fault in an option of an entry.
type optionError struct{ error }

func (e optionError) Unwrap() error { return e.error }

// IsOptionError reports whether the error of an entry concerns only an option, and not its CID.
func IsOptionError(err error) bool { return errors.As(err, new(optionError)) }

var errNoCID = errors.New("the item has no CID")

func notCID(text string) error {
	if text == "pending" { // Pinata
		return errors.New("the service has not computed the CID yet; save the list again")
	}
	return fmt.Errorf("%.100q is not a CID", text)
}

// explainLine names the mistake in a line of invalid JSON, and its remedy.
func explainLine(raw []byte) error {
	if at, problem := syntaxFault(raw); problem != "" {
		return fmt.Errorf("column %d has %s", utf8.RuneCount(raw[:at])+1, problem)
	}
	return errors.New("the JSON is incomplete")
}

// explainLines names the mistake in invalid JSON that begins on a line.
func explainLines(raw []byte, line int) error {
	at, problem := syntaxFault(raw)
	if problem == "" {
		return fmt.Errorf("the JSON breaks off in line %d; the file is truncated, or a comma or a "+
			"quote is missing", line+bytes.Count(raw, []byte("\n")))
	}
	return fmt.Errorf("line %d has %s", line+bytes.Count(raw[:at], []byte("\n")), problem)
}

// explainValue replaces an error of the JSON decoder with one that names the field.
func explainValue(label string, err error) error {
	wrong, ok := errors.AsType[*json.UnmarshalTypeError](err)
	switch {
	case errors.As(err, new(*json.SyntaxError)):
		return fmt.Errorf("%s must be a list in brackets or an object in braces", label)
	case !ok:
		return fmt.Errorf("%s: %w", label, err)
	case wrong.Type.Kind() == reflect.Slice:
		return fmt.Errorf("%s must be a list in brackets", label)
	case wrong.Type.Kind() == reflect.String:
		return fmt.Errorf("the values in %s must be texts in quotes", label)
	}
	return fmt.Errorf("%s must be an object in braces", label)
}

// syntaxFault describes the first character that JSON does not allow in raw, and returns its
// offset. The problem is empty if there is none.
func syntaxFault(raw []byte) (at int, problem string) {
	fault, ok := errors.AsType[*json.SyntaxError](json.Unmarshal(raw, new(json.RawMessage)))
	// Foreign text of encoding/json: an early end of the input has the same type.
	if !ok || !strings.HasPrefix(fault.Error(), "invalid character") {
		return 0, ""
	}
	for at = min(max(int(fault.Offset), 1), len(raw)) - 1; at > 0 && !utf8.RuneStart(raw[at]); {
		at--
	}
	r, _ := utf8.DecodeRune(raw[at:])
	name, remedy := textfile.DescribeRune(r)
	return at, name + "; " + cmp.Or(remedy, `check the commas and the double quotes (") before it`)
}
