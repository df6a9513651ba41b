// Package marks makes invisible characters in names visible. A mark that reverses the direction of
// writing can hide the end of a name: "invoice-[U+202E]gnp.exe" looks like a picture.
package marks

import (
	"fmt"
	"strings"
	"unicode"
)

const (
	nonJoiner, joiner = '\u200c', '\u200d'
	// These tags form the flags of countries such as Wales, after an emoji.
	firstTag, lastTag = '\U000e0020', '\U000e007f'
)

// Show replaces every invisible character of a name by a code such as [U+202E]. It keeps joiners
// where languages and emoji need them.
func Show(name string) string {
	if strings.IndexFunc(name, hidden) < 0 {
		return name
	}
	var shown strings.Builder
	last := rune(0)
	for _, r := range name {
		if hidden(r) && !joins(last, r) {
			fmt.Fprintf(&shown, "[U+%04X]", r)
		} else {
			shown.WriteRune(r)
		}
		last = r
	}
	return shown.String()
}

// hidden reports whether a character may be invisible. Some fillers count as letters.
func hidden(r rune) bool {
	switch r {
	case '\u115f', '\u1160', '\u3164', '\uffa0', '\u2028', '\u2029', '\u2800':
		return true
	}
	return unicode.In(r, unicode.Cc, unicode.Cf)
}

// joins reports whether an invisible character is legitimate after the character last.
func joins(last, r rune) bool {
	switch {
	case r == joiner || r == nonJoiner:
		return last > unicode.MaxLatin1 && !unicode.In(last, unicode.Latin, unicode.Greek,
			unicode.Cyrillic)
	case r >= firstTag && r <= lastTag:
		return last == '\U0001f3f4' || last >= firstTag && last <= lastTag
	}
	return false
}
