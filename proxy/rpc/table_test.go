package rpc

import (
	"strings"
	"testing"
)

// This test fails when a new version of kubo renames commands, or adds some for keys, files or
// settings. Then update the table.
func TestTableKnowsKubosCommands(t *testing.T) {
	const differing = 70
	found := 0
	for _, command := range Commands() {
		is := traitsOf(command)
		if is != (traits{}) {
			found++
		}
		switch family, _, _ := strings.Cut(command, "/"); {
		case family == "key" && !is.keys:
			t.Errorf("%s does not use the cluster's keys", command)
		case family == "files" && is.files == filesUnused:
			t.Errorf("%s does not use the cluster's files", command)
		case strings.HasPrefix(command, "bootstrap") && is.settings == settingsUnused:
			t.Errorf("%s does not use the cluster's settings", command)
		}
	}
	if found != differing {
		t.Errorf("%d of kubo's commands are in the table, want %d", found, differing)
	}
}
