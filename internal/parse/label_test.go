package parse

import (
	"strings"
	"testing"
)

func TestLabelOfATitle(t *testing.T) {
	for title, want := range map[string]string{
		"Price list 2027":        "price-list-2027",
		"  Über uns!  ":          "uber-uns",
		"Größe Łódź":             "grosse-lodz",
		"a--b__c":                "a-b-c",
		"日本":                     "",
		"":                       "",
		strings.Repeat("a-", 60): strings.Repeat("a-", 31) + "a",
	} {
		if got := Label(title); got != want {
			t.Errorf("%q: got %q, want %q", title, got, want)
		}
	}
}
