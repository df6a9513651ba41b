package cli

import (
	"strings"
	"testing"
)

// The peer reports problems by line, so empty lines are sent too.
func TestChangesKeepTheirLines(t *testing.T) {
	var sent strings.Builder
	_, err := writeChanges(&sent, strings.NewReader("first\r\n\r\n third \n"), change{Op: "pin"})
	lines := strings.Split(sent.String(), "\n")
	if err != nil || len(lines) != 4 || lines[1] != "" ||
		!strings.Contains(lines[0], `"first"`) || !strings.Contains(lines[2], `"third"`) {
		t.Errorf("sent %q, %v", lines, err)
	}
}
