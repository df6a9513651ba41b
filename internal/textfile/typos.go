package textfile

import (
	"errors"
	"fmt"
	"regexp"
	"strings"
	"unicode"
	"unicode/utf8"
)

// TypographicQuotes are the characters with which word processors replace " and '.
const TypographicQuotes = "“”„‘’‚«»"

// IsInvisible reports whether r is a non-ASCII space or zero-width character.
func IsInvisible(r rune) bool { return r >= utf8.RuneSelf && unicode.In(r, unicode.Z, unicode.Cf) }

// IsFence reports whether a line begins or ends a Markdown code block.
func IsFence(line string) bool {
	line = strings.TrimSpace(line)
	return strings.HasPrefix(line, "```") || strings.HasPrefix(line, "~~~")
}

// DescribeRune names a character that a parser has refused, and the remedy if there is a usual one.
func DescribeRune(r rune) (name, remedy string) {
	switch {
	case r == '\t':
		return "a tab", "use spaces"
	case r == '\u00a0':
		return "a non-breaking space (U+00A0)", "type a plain space in its place"
	case IsInvisible(r) || unicode.IsControl(r):
		return fmt.Sprintf("an invisible character (%U)", r), "delete it, or type a plain space"
	case strings.ContainsRune(TypographicQuotes, r):
		return fmt.Sprintf("a typographic quote (%c)", r), `type a plain " in its place`
	case strings.ContainsRune("–—−•", r):
		return fmt.Sprintf("a typographic dash or bullet (%c)", r), "type a plain - in its place"
	case r == '：':
		return "a wide colon (：)", "type a plain : and a space in its place"
	}
	return fmt.Sprintf("the character %c", r), ""
}

// typo is a common mistake in a line of YAML.
type typo struct {
	pattern *regexp.Regexp // its group is the wrong character
	remedy  string         // empty: the character's usual one
	silent  bool           // the parser may accept it, and misread it
}

func typos() []typo {
	const (
		start     = `(?:^ *(?:- +)?|: +|[\[{,] *)` // of a key or value
		invisible = `([^\x00-\x7f\pL\pM\pN\pP\pS])`
		quote     = `([` + TypographicQuotes + `])`
	)
	r := regexp.MustCompile
	return []typo{
		{r(`(?:` + start + `|^ *[\w.]+:?|^ *-)` + invisible), "", true},
		{r(invisible + ` *(?:[,\]}]|$)`), "", true},
		{r(start + quote), "", true},
		{r(`^ *([–—−•]) `), "", true},
		{r(`^ *(?:- *)?(\t)`), "indent with spaces", false},
		{r(quote), "", false},
		{r(`([\x00-\x08\x0b-\x1f\x7f])`), "", false},
		{r(`^ *[\w.]+(：)`), "", false},
		{r(start + "([*@%`])"), `put the key or value in quotes, as in "*.example.org"`, false},
		{r(start + `(\[)[0-9a-fA-F]*:[0-9a-fA-F:.]*\]`), `put the address in quotes, as in "[::]:80"`,
			false},
		{r(`^ *[A-Za-z_.]+ *(=)`), `write "name: value"`, false},
		{r(`^ *[A-Za-z_.]+(:)\S`), "put a space after it", false},
		{r(start + `(["'])`), "close this quote on the same line", false},
	}
}

// quotedOrComment matches the parts of a line in which any character is allowed.
var quotedOrComment = regexp.MustCompile(`"(?:[^"\\]|\\.)*"|'[^']*'|(?:^|[ \t]+)#.*`)

// maxTypos bounds a report, because one mistake is often on every line.
const maxTypos = 10

// YAMLMistakes returns a [LineError] for each line with a typing or pasting mistake, or nil. Unless
// the text was refused, it reports only mistakes that parsers accept. It never quotes the text,
// which may have secrets.
func YAMLMistakes(text []byte, refused bool) error {
	var found []error
	all := typos()
	lines := Lines(strings.NewReader(string(text)))
	for number := 1; lines.Scan() && len(found) < maxTypos; number++ {
		line := quotedOrComment.ReplaceAllStringFunc(lines.Text(), func(part string) string {
			if part[0] != '"' && part[0] != '\'' {
				return ""
			}
			return strings.Repeat("+", utf8.RuneCountInString(part)) // keeps the columns
		})
		if problem := typoIn(line, all, refused); problem != "" {
			found = append(found, &LineError{number, problem})
		}
	}
	return errors.Join(found...)
}

func typoIn(line string, all []typo, refused bool) (problem string) {
	if refused && IsFence(line) {
		return "is a code fence (" + strings.TrimSpace(line)[:3] + ") from a chat or a web page; " +
			"delete this line"
	}
	for _, s := range all {
		at := s.pattern.FindStringSubmatchIndex(line)
		if at == nil || !s.silent && !refused {
			continue
		}
		r, _ := utf8.DecodeRuneInString(line[at[2]:])
		name, remedy := DescribeRune(r)
		if s.remedy != "" {
			remedy = s.remedy
		}
		return fmt.Sprintf("has %s at column %d; %s", name, utf8.RuneCountInString(line[:at[2]])+1,
			remedy)
	}
	return ""
}
