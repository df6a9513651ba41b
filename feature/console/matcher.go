package console

import (
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/cases"
	"golang.org/x/text/unicode/norm"
)

// matcher holds the words of a search, in lower case and without accents. All searches of the
// console use it.
type matcher []string

func newMatcher(search string) matcher { return strings.Fields(fold(search)) }

// matches reports whether each word of the search occurs in at least one of the texts.
func (m matcher) matches(texts ...string) bool {
	if len(m) == 0 {
		return true
	}
	all := fold(strings.Join(texts, "\n"))
	return !slices.ContainsFunc(m, func(word string) bool { return !strings.Contains(all, word) })
}

// fold returns a text in lower case and without accents. Composed and decomposed Unicode forms give
// the same result.
func fold(text string) string {
	if !strings.ContainsFunc(text, func(r rune) bool { return r >= utf8.RuneSelf }) {
		return strings.ToLower(text) // a fast path for ASCII, because a search folds many names
	}
	var b strings.Builder
	for _, r := range cases.Fold().String(norm.NFKD.String(text)) {
		if plain := plainSpelling(r); plain != "" {
			b.WriteString(plain)
		} else if !isAccent(r) {
			b.WriteRune(r)
		}
	}
	// Recompose the text, so that Korean syllables match only as a whole.
	return norm.NFC.String(b.String())
}

// isAccent reports whether searches ignore a combining mark. They ignore Latin, Greek and Cyrillic
// accents, and Hebrew and Arabic vowels. In other scripts a mark changes the letter.
func isAccent(r rune) bool { return r < 0x700 && unicode.Is(unicode.Mn, r) }

// plainSpelling returns the spelling under which searches find a lower-case letter that Unicode
// cannot decompose, such as æ. It returns "" for other letters.
func plainSpelling(r rune) string {
	switch r {
	case 'æ':
		return "ae"
	case 'œ':
		return "oe"
	case 'ø':
		return "o"
	case 'đ', 'ð':
		return "d"
	case 'ł':
		return "l"
	case 'þ':
		return "th"
	case 'ı':
		return "i"
	case '’':
		return "'"
	}
	return ""
}
