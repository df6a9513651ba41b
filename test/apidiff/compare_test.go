package apidiff

import (
	"testing"
)

// TestCompareAndEvaluate checks that Compare returns exactly the part that differs, and that
// Evaluate accepts it with a matching entry only.
func TestCompareAndEvaluate(t *testing.T) {
	const target, other = "one", "another"
	base := Response{"status": "200", "body": `{"A":{"B":1},"C":[1,2]}`, "header X": "x"}
	with := func(field, value string) Response {
		changed := Response{"status": base["status"], "body": base["body"], "header X": base["header X"]}
		if changed[field] = value; value == "" {
			delete(changed, field)
		}
		return changed
	}
	for _, c := range []struct {
		name               string
		model, ours        Response
		field, modelV, our string // of the one mismatch; no field: none
	}{
		{"equal", base, base, "", "", ""},
		{"status", base, with("status", "500"), "status", "200", "500"},
		{"missing header", base, with("header X", ""), "header X", "x", Absent},
		{"additional header", with("header X", ""), base, "header X", Absent, "x"},
		{"trailer", base, with("trailer X-Stream-Error", "late"), "trailer X-Stream-Error",
			Absent, "late"},
		{"inside JSON", base, with("body", `{"A":{"B":2},"C":[1,2]}`), "body.A.B", "1", "2"},
		{"in a list", base, with("body", `{"A":{"B":1},"C":[1,3]}`), "body.C[1]", "2", "3"},
		{"a longer list", base, with("body", `{"A":{"B":1},"C":[1,2,3]}`), "body.C", "[1,2]",
			"[1,2,3]"},
		{"a missing key", base, with("body", `{"A":{"B":1}}`), "body.C", "[1,2]", Absent},
		{"spaces only", base, with("body", `{"A":{"B":1}, "C":[1,2]}`), "body", base["body"],
			`{"A":{"B":1}, "C":[1,2]}`},
		{"lines", with("body", "a\nb\nc"), with("body", "a\nx\nc"), "body", "b", "x"},
		{"order of lines", with("body", "a\nb"), with("body", "b\na"), "body", "a\nb", "b\na"},
	} {
		t.Run(c.name, func(t *testing.T) {
			found := Compare(target, "case", []string{"cmd"}, []Response{c.model}, []Response{c.ours})
			if c.field == "" {
				if len(found) != 0 {
					t.Errorf("compare equal answers: got %v, want no difference", found)
				}
				return
			}
			want := Mismatch{target, "case", "cmd", c.field, c.modelV, c.our}
			if len(found) != 1 || found[0] != want {
				t.Fatalf("compare: got %+v, want only %+v", found, want)
			}
			entry := Difference{Test: "c*", Step: "cmd", Field: c.field, On: []string{other, target}}
			if unexpected, stale := Evaluate([]Difference{entry}, "case", found); len(unexpected)+
				len(stale) != 0 {
				t.Errorf("judge with a matching entry: got unknown %v and stale %v, want neither", unexpected,
					stale)
			}
			elsewhere := Difference{Test: "case", Step: "cmd", Field: c.field, On: []string{other}}
			if unexpected, stale := Evaluate([]Difference{elsewhere}, "case", found); len(unexpected) != 1 ||
				len(stale) != 1 {
				t.Errorf("judge with an entry for another target: got unknown %v and stale %v, want one each",
					unexpected, stale)
			}
		})
	}
}

func TestDistinct(t *testing.T) {
	for body, want := range map[string]string{
		"b\na\nb\n":                 "b\na\n",
		`{"x":["b","a","b"],"y":1}`: `{"x":["b","a"],"y":1}`,
		`[{"x":[1,1]},{"x":[1]}]`:   `[{"x":[1]}]`,
		`[]`:                        `[]`,
	} {
		if got := Distinct(body); got != want {
			t.Errorf("Distinct(%q) = %q, want %q", body, got, want)
		}
	}
}
