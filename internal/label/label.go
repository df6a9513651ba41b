// Package label makes DNS labels of titles, for readable addresses.
package label

import (
	"strings"
	"unicode"

	"golang.org/x/net/idna"
	"golang.org/x/text/unicode/norm"
)

// Max is the length of a label in DNS.
const Max = 63

// Of makes a label of a title: "Price list 2027" becomes price-list-2027. It is empty if the title
// has no letter or digit that a label can have.
func Of(title string) string {
	// These letters are not made of a plain letter and an accent.
	spelled := strings.NewReplacer("ß", "ss", "æ", "ae", "œ", "oe", "ø", "o", "đ", "d", "ð", "d",
		"ł", "l", "þ", "th", "ı", "i")
	var b strings.Builder
	for _, r := range norm.NFKD.String(spelled.Replace(strings.ToLower(title))) {
		switch {
		case r >= 'a' && r <= 'z', r >= '0' && r <= '9':
			b.WriteRune(r)
		case unicode.Is(unicode.Mn, r): // the accent of the letter before
		case !strings.HasSuffix(b.String(), "-"):
			b.WriteByte('-')
		}
	}
	text := strings.Trim(b.String(), "-")
	return strings.TrimRight(text[:min(len(text), Max)], "-")
}

// Host returns a domain as DNS has it: "https://Bücher.example/" becomes xn--bcher-kva.example. ok
// is false for IP addresses, single labels and other text.
func Host(text string) (host string, ok bool) {
	text = strings.TrimPrefix(strings.TrimPrefix(strings.TrimSpace(text), "https://"), "http://")
	host, err := idna.New(idna.MapForLookup(), idna.BidiRule(), idna.VerifyDNSLength(true)).
		ToASCII(strings.TrimRight(text, "./"))
	last := strings.LastIndex(host, ".")
	return host, err == nil && last > 0 && strings.ContainsFunc(host[last:], unicode.IsLetter)
}
