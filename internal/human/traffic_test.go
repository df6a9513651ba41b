package human

import "testing"

func TestDecimalSize(t *testing.T) {
	for bytes, want := range map[uint64]string{0: "0 B", 999: "999 B", 1000: "1 kB",
		999_499: "999 kB", 999_500: "1 MB", 66_666_666_666: "66.7 GB", 1<<64 - 1: "18.4 EB"} {
		if got := DecimalSize(bytes); got != want {
			t.Errorf("%d: %s, want %s", bytes, got, want)
		}
	}
}
