package human

import "testing"

func TestSuggestionsForMisspelledWords(t *testing.T) {
	known := []string{"expire-in", "since", "name", "replication-min"}
	for name, want := range map[string]string{
		"expire_in": "expire-in", "expireIn": "expire-in", "expire-inn": "expire-in", "expire-in": "",
		"size": "", "game": "", "NAME": "name", "replication-mni": "", "anything": "",
	} {
		if got := Misspelled(name, known); got != want {
			t.Errorf("%s: %q, want %q", name, got, want)
		}
	}
}
