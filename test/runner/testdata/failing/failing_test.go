package failing

import "testing"

func TestFails(t *testing.T) {
	t.Log("a log")
	t.Run("subtest", func(t *testing.T) { t.Error("got 1\nwant 2") })
	for range 20 {
		t.Error("a later error")
	}
}
