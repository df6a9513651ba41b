package pinlist

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"strings"
	"unicode/utf8"

	"github.com/underlay/underlay/internal/textfile"
)

// explain replaces an error of the JSON decoder with one that names the mistake in raw, and its
// remedy.
func explain(err error, raw []byte) error {
	if err == nil {
		return nil
	}
	if at, problem := syntaxFault(raw); problem != "" {
		return fmt.Errorf("column %d has %s", utf8.RuneCount(raw[:at])+1, problem)
	}
	if errors.As(err, new(*json.SyntaxError)) {
		return errors.New("the object is incomplete; write each on one line, or put them into an array")
	}
	wrong, ok := errors.AsType[*json.UnmarshalTypeError](err)
	if !ok {
		return err
	}
	field := cmp.Or(wrong.Field[strings.LastIndexByte(wrong.Field, '.')+1:], "the item")
	switch kind := wrong.Type.Kind(); {
	case kind == reflect.String:
		return fmt.Errorf("%s must be a text in quotes", field)
	case kind == reflect.Slice:
		return fmt.Errorf("%s must be a list in brackets", field)
	case kind == reflect.Map, kind == reflect.Struct:
		return fmt.Errorf("%s must be an object in braces", field)
	case wrong.Value == "string":
		return fmt.Errorf("%s must be a number; remove its quotes", field)
	}
	return fmt.Errorf("%s must be a whole number", field)
}

// syntaxFault describes the first character that JSON does not allow in raw, and returns its
// offset. The problem is empty if there is none.
func syntaxFault(raw []byte) (at int, problem string) {
	fault, ok := errors.AsType[*json.SyntaxError](json.Unmarshal(raw, new(json.RawMessage)))
	if !ok || !strings.HasPrefix(fault.Error(), "invalid character") {
		return 0, ""
	}
	for at = min(max(int(fault.Offset), 1), len(raw)) - 1; at > 0 && !utf8.RuneStart(raw[at]); {
		at--
	}
	r, _ := utf8.DecodeRune(raw[at:])
	name, remedy := textfile.Misplaced(r)
	return at, name + "; " + cmp.Or(remedy, `check the commas and the double quotes (") before it`)
}
