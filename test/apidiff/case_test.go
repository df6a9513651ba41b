package apidiff

import (
	"maps"
	"testing"
)

func TestVariables(t *testing.T) {
	v := make(Variables)
	missed := v.Capture([]Capture{{"a", `x=(\w+)`}, {"ab", `y=(\w+)`}, {"c", `z=(\w+)`}}, "x=1 y=22")
	if want := (Response{"no $c": `z=(\w+)`}); !maps.Equal(missed, want) {
		t.Errorf("capture: got missed %v, want %v", missed, want)
	}
	if got := v.Fill("$ab $a $c"); got != "22 1 $c" {
		t.Errorf("fill: got %q, want %q", got, "22 1 $c")
	}
	if got := (Variables{"record": "$k", "k": "key"}).Fill("$record"); got != "$k" {
		t.Errorf("fill has changed a value to %q", got)
	}
	if got := v.Names("22 1 3"); got != "$ab $a 3" {
		t.Errorf("names: got %q, want %q", got, "$ab $a 3")
	}
	if got := v.Query([]string{"arg=$a b", "n"}); got != "arg=1+b&n=" {
		t.Errorf("query: got %q, want %q", got, "arg=1+b&n=")
	}
}
