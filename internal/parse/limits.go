package parse

import (
	"errors"
	"fmt"
)

const (
	// MaxID is the longest text of a CID, a peer ID or a key, in bytes. It fits the largest inline
	// CID in every base. A limit is needed because base58 and base36 take quadratic time to decode.
	MaxID = 2 << 10
	// MaxDepth is how deep lists and objects may be nested in settings and in lists of pins.
	MaxDepth = 64
	// MaxSettingName is the maximum length of a setting's full name, including its sections, in bytes.
	// It leaves space for a prefix in the key of a replicated value.
	MaxSettingName = 500
)

var (
	// ErrTooLong reports a text that is longer than MaxID.
	ErrTooLong = errors.New("is too long for a CID, a peer ID or a key")
	// ErrTooDeep reports nesting that is deeper than MaxDepth.
	ErrTooDeep = fmt.Errorf("is nested more than %d levels deep", MaxDepth)
)

// CheckIDLength refuses a text that is too long to be decoded as a CID, a peer ID or a key.
func CheckIDLength(text string) error {
	if len(text) > MaxID {
		return fmt.Errorf("%.20q... %w: it has %d bytes, and the limit is %d", text, ErrTooLong,
			len(text), MaxID)
	}
	return nil
}

// CheckNesting refuses a setting whose path has too many levels or bytes.
func CheckNesting(depth, length int) error {
	switch {
	case depth > MaxDepth:
		return ErrTooDeep
	case length > MaxSettingName:
		return fmt.Errorf("has a name of more than %d bytes, counting its sections", MaxSettingName)
	}
	return nil
}

// CheckJSONDepth returns ErrTooDeep if JSON is nested too deeply. It does not check that the text
// is valid, and allocates nothing.
func CheckJSONDepth[Text ~string | ~[]byte](text Text) error {
	depth, quoted := 0, false
	for i := 0; i < len(text); i++ {
		switch c := text[i]; {
		case quoted && c == '\\':
			i++
		case c == '"':
			quoted = !quoted
		case quoted:
		case c == '[', c == '{':
			if depth++; depth > MaxDepth {
				return ErrTooDeep
			}
		case c == ']', c == '}':
			depth = max(0, depth-1)
		}
	}
	return nil
}
