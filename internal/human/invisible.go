package human

import (
	"bytes"
	"fmt"
	"regexp"
	"strings"
	"unicode"
)

// This file makes invisible characters in names visible. A mark that reverses the direction of
// writing can hide the end of a name: "invoice-[U+202E]gnp.exe" looks like a picture.

const (
	nonJoiner, joiner = '\u200c', '\u200d'
	// These tags form the flags of countries such as Wales, after an emoji.
	firstTag, lastTag = '\U000e0020', '\U000e007f'
)

// Visible replaces every invisible character of a name by a code such as [U+202E]. It keeps joiners
// where languages and emoji need them.
func Visible(name string) string { return escapeInvisible(name, isInvisible) }

// verbatim matches the parts of a page that must keep their text: the values of form fields, and
// elements with the attribute data-verbatim. Templates escape quotes and brackets in all data.
var verbatim = regexp.MustCompile(
	`(?s) value="[^"]*"|<textarea.*?</textarea>|<[a-z]+ data-verbatim[^>]*>[^<]*`)

// VisibleInPage is Visible for all that a page of html/template displays, so that no template can
// forget it. It keeps line breaks and tabs.
func VisibleInPage(page []byte) []byte {
	hides := func(r rune) bool { return r != '\n' && r != '\r' && r != '\t' && isInvisible(r) }
	if !bytes.ContainsFunc(page, hides) {
		return page
	}
	var shown []byte
	done := 0
	for _, kept := range verbatim.FindAllIndex(page, -1) {
		shown = append(shown, escapeInvisible(string(page[done:kept[0]]), hides)...)
		shown = append(shown, page[kept[0]:kept[1]]...)
		done = kept[1]
	}
	return append(shown, escapeInvisible(string(page[done:]), hides)...)
}

func escapeInvisible(text string, hides func(rune) bool) string {
	if !strings.ContainsFunc(text, hides) {
		return text
	}
	var shown strings.Builder
	last := rune(0)
	for _, r := range text {
		if hides(r) && !joins(last, r) {
			fmt.Fprintf(&shown, "[U+%04X]", r)
		} else {
			shown.WriteRune(r)
		}
		last = r
	}
	return shown.String()
}

// isInvisible reports whether a character may be invisible. Some fillers count as letters. The
// console's events.js follows the same rules.
func isInvisible(r rune) bool {
	if r < unicode.MaxASCII {
		return r < ' '
	}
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
