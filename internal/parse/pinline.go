package parse

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strings"
)

// CheckPinLine refuses a pin in JSON that would take long to decode, because it is nested too
// deeply or has an overlong ID. The fields name and metadata may have any text. It does not
// validate the pin.
func CheckPinLine(line []byte) error {
	if err := CheckJSONDepth(line); err != nil || len(line) <= MaxID {
		return err
	}
	const byteOrderMark = "\ufeff"
	return checkJSONWords(json.NewDecoder(bytes.NewReader(bytes.TrimLeft(line, byteOrderMark))))
}

// checkJSONWords applies CheckWords to the strings in the decoder's next value. It reads tokens,
// because escapes hide a word in the raw text, and a map would hide all but the last of repeated
// fields.
func checkJSONWords(d *json.Decoder) error {
	token, err := d.Token()
	if err != nil {
		return err
	}
	checkElement := checkJSONWords
	switch token {
	case json.Delim('['):
	case json.Delim('{'):
		checkElement = checkJSONField
	default:
		text, _ := token.(string)
		return CheckWords(text)
	}
	for d.More() {
		if err := checkElement(d); err != nil {
			return err
		}
	}
	_, err = d.Token() // the closing bracket
	return err
}

// checkJSONField is checkJSONWords for the next field of an object.
func checkJSONField(d *json.Decoder) error {
	token, err := d.Token()
	if err != nil {
		return err
	}
	name, _ := token.(string)
	if strings.EqualFold(name, "name") || strings.EqualFold(name, "metadata") {
		return d.Decode(new(json.RawMessage))
	}
	if err := checkJSONWords(d); err != nil {
		return fmt.Errorf("field %.40q: %w", name, err)
	}
	return nil
}
