package fault

import (
	"net/http"
	"strings"
	"testing"

	"github.com/underlay/underlay/internal/human"
)

func TestDecodeJSON(t *testing.T) {
	type body struct {
		Name     string `json:"name"`
		ExpireIn string `json:"expire_in"`
	}
	for text, want := range map[string]string{
		`{"name":"Müller"}`:                "",
		"\ufeff" + `{"name":"Müller"}`:     "",
		`{"Name":"Müller"}`:                "",
		"{\n\"name\":\"M\xfcller\"}":       "line 2 is not in UTF-8",
		`{"name":"Müller","expire-in":""}`: "did you mean expire_in?",
		`{"name":"Müller","colour":""}`:    "colour",
		`{"name":"Müller"} {}`:             "one JSON object",
		`{"name":1}`:                       "name",
		``:                                 "EOF",
	} {
		var got body
		err := DecodeJSON([]byte(text), &got)
		switch {
		case want == "" && (err != nil || got.Name != "Müller"):
			t.Errorf("%q: %+v, %v", text, got, err)
		case want != "" && (err == nil || !strings.Contains(err.Error(), want) ||
			Status(err) != http.StatusBadRequest):
			t.Errorf("%q: error %v, want 400 and %q", text, err, want)
		}
	}
	if err := CheckFields([]byte(`{"nmae":1,"colour":2}`), &body{}, human.Misspelled); err != nil {
		t.Errorf("names that are not misspellings: %v", err)
	}
}
