package console

import "testing"

func TestMatcher(t *testing.T) {
	for _, c := range []struct {
		search, text string
		want         bool
	}{
		{"muller angebot", "Angebot Müller.pdf", true},
		{"MÜLLER", "Mu\u0308ller", true}, {"mu\u0308ller", "Müller", true},
		{"strasse", "Straße", true}, {"straße", "STRASSE", true}, {"STRAẞE", "strasse", true},
		{"lodz", "Łódź", true}, {"istanbul", "İstanbul", true}, {"οδοσ", "ΟΔΌΣ", true},
		{"l'ete", "L’été", true}, {"file", "ﬁle", true}, {"  ", "anything", true},
		{"価格", "価格表", true}, {"한", "\u1112\u1161\u11ab글", true},
		{"하", "한", false}, {"か", "が", false},
		{"muller rechnung", "Angebot Müller.pdf", false}, {"ab", "a b", false},
	} {
		if got := newMatcher(c.search).matches(c.text); got != c.want {
			t.Errorf("%q matches %q: %t", c.search, c.text, got)
		}
	}
}
