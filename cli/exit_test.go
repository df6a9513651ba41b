package cli

import (
	"testing"
)

// The usage line of a command decides how many arguments it takes.
func TestArgumentsOfUsage(t *testing.T) {
	for use, want := range map[string][4]bool{ // by the number of arguments
		"ls":                  {true, false, false, false},
		"give FROM TO":        {false, false, true, false},
		"rollback NAME [CID]": {false, true, true, false},
		"rm NAME|CID...":      {false, true, true, true},
		"verify [PEER...]":    {true, true, true, true},
	} {
		for n, accepted := range want {
			if err := argumentsOf(use)(nil, make([]string, n)); (err == nil) != accepted {
				t.Errorf("%s with %d arguments: %v", use, n, err)
			}
		}
	}
}
