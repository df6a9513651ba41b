package human

import "testing"

func TestCopies(t *testing.T) {
	for text, want := range map[string][2]int{"1": {1, 1}, "2-3": {2, 3}, "all": {-1, -1}} {
		low, high, err := ParseCopies(text)
		if err != nil || [2]int{low, high} != want {
			t.Errorf("ParseCopies(%q) = %d, %d, %v; want %d", text, low, high, err, want)
		}
		if got := Copies(want[0], want[1]); got != text {
			t.Errorf("Copies(%d) = %q, want %q", want, got, text)
		}
	}
	if low, high, err := ParseCopies("-1"); err != nil || low != -1 || high != -1 {
		t.Errorf("ParseCopies(-1) = %d, %d, %v; want every peer", low, high, err)
	}
	for _, text := range []string{"", "0", "-2", "3-2", "0-2", "2-", "2--1", "1-2-3", "2-all", "1.5"} {
		if _, _, err := ParseCopies(text); err == nil {
			t.Errorf("ParseCopies(%q) succeeds", text)
		}
	}
}

func TestRate(t *testing.T) {
	for bytes, want := range map[uint64]string{0: "no limit", 32 << 20: Size(32<<20) + "/s"} {
		if got := Rate(bytes); got != want {
			t.Errorf("Rate(%d) = %q, want %q", bytes, got, want)
		}
	}
}
