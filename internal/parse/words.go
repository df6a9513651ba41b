package parse

import (
	"fmt"
	"io"
	"strings"
)

// slowPrefixes are the first characters of IDs in base58 and base36.
const slowPrefixes = "zZkKQ1"

// errLongWord reports a word that would be slow to decode.
var errLongWord = fmt.Errorf("a word %w: the limit is %d bytes", ErrTooLong, MaxID)

// CheckWords refuses a text with a word that begins like an ID in base58 or base36, and is longer
// than MaxID. It guards texts that other libraries search for IDs, such as paths and multiaddrs.
func CheckWords[Text ~string | ~[]byte](text Text) error {
	var w word
	for i := range len(text) {
		if !w.add(text[i]) {
			return errLongWord
		}
	}
	return nil
}

// WordReader returns a reader that fails where [CheckWords] would refuse the text.
func WordReader(r io.Reader) io.Reader { return &wordReader{from: r} }

type wordReader struct {
	from io.Reader
	word word
	err  error
}

func (r *wordReader) Read(p []byte) (int, error) {
	if r.err != nil {
		return 0, r.err
	}
	n, err := r.from.Read(p)
	for i, c := range p[:n] {
		if !r.word.add(c) {
			r.err = errLongWord
			return i, r.err
		}
	}
	return n, err
}

// word is the current run of letters and digits in a text.
type word struct {
	length int
	slow   bool
}

// add takes the next byte of the text, and reports whether the word is within the limit.
func (w *word) add(c byte) bool {
	if lower := c | 0x20; (lower < 'a' || lower > 'z') && (c < '0' || c > '9') {
		*w = word{}
		return true
	}
	if w.length == 0 {
		w.slow = strings.IndexByte(slowPrefixes, c) >= 0
	}
	w.length++
	return !w.slow || w.length <= MaxID
}
