package parse

import (
	"strings"
	"unicode"

	"golang.org/x/net/idna"
	"golang.org/x/text/unicode/norm"
)

// MaxLabel is the maximum length of a DNS label.
const MaxLabel = 63

// Label turns a title into a label: "Price list 2027" becomes price-list-2027. It is empty if the
// title has no letter or digit that is valid in a label.
func Label(title string) string {
	// These letters do not decompose into a base letter and an accent.
	spelled := strings.NewReplacer("ß", "ss", "æ", "ae", "œ", "oe", "ø", "o", "đ", "d", "ð", "d",
		"ł", "l", "þ", "th", "ı", "i")
	var b strings.Builder
	for _, r := range norm.NFKD.String(spelled.Replace(strings.ToLower(title))) {
		switch {
		case r >= 'a' && r <= 'z', r >= '0' && r <= '9':
			b.WriteRune(r)
		case unicode.Is(unicode.Mn, r): // a combining accent on the previous letter
		case !strings.HasSuffix(b.String(), "-"):
			b.WriteByte('-')
		}
	}
	text := strings.Trim(b.String(), "-")
	return strings.TrimRight(text[:min(len(text), MaxLabel)], "-")
}

// Host returns a domain in its ASCII form: "https://Bücher.example/" becomes xn--bcher-kva.example.
// ok is false for IP addresses, single labels and other text.
func Host(text string) (host string, ok bool) {
	text = strings.TrimPrefix(strings.TrimPrefix(strings.TrimSpace(text), "https://"), "http://")
	host, err := idna.New(idna.MapForLookup(), idna.BidiRule(), idna.VerifyDNSLength(true)).
		ToASCII(strings.TrimRight(text, "./"))
	rest, top, _ := strings.CutLast(host, ".")
	return host, err == nil && rest != "" && strings.ContainsFunc(top, unicode.IsLetter)
}
