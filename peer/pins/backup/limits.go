package backup

import (
	"encoding/json"

	"github.com/underlay/underlay/internal/parse"
)

// checkLimits refuses a line of a stock export that would take long to decode.
func checkLimits(line []byte) error {
	if err := parse.JSONDepth(line); err != nil || len(line) <= parse.MaxID {
		return err
	}
	var pin map[string]any
	if err := json.Unmarshal(line, &pin); err != nil {
		return err
	}
	delete(pin, "name") // all other texts are IDs, addresses, times or keywords
	delete(pin, "metadata")
	return checkIDs(pin)
}

func checkIDs(value any) error {
	var inner []any
	switch v := value.(type) {
	case string:
		return parse.IDLength(v)
	case []any:
		inner = v
	case map[string]any:
		for _, member := range v {
			inner = append(inner, member)
		}
	}
	for _, v := range inner {
		if err := checkIDs(v); err != nil {
			return err
		}
	}
	return nil
}
