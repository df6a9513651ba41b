package setup

import (
	"fmt"
	"maps"
	"slices"
	"testing"
)

func TestParseUnit(t *testing.T) {
	m := newMachine(t, "")
	m.write("z.env", "")
	m.write("more/a.env", "")
	variables, files, err := parseUnit(fmt.Sprintf(
		`Environment=HOME=/ UNDERLAY_A=1 "OTHER=\\\" UNDERLAY_B=2" "UNDERLAY_C=a b=c" UNDERLAY_D=
EnvironmentFiles=%s/z.env (ignore_errors=no)
EnvironmentFiles=%[1]s/missing.env (ignore_errors=yes)
EnvironmentFiles=%[1]s/more/*.env (ignore_errors=yes)
NeedDaemonReload=no`, m.dir))
	want := map[string]string{"UNDERLAY_A": "1", "UNDERLAY_C": "a b=c", "UNDERLAY_D": ""}
	if err != nil || !maps.Equal(variables, want) ||
		!slices.Equal(files, []string{m.path("z.env"), m.path("more/a.env")}) {
		t.Errorf("got %q, %q and %v", variables, files, err)
	}
	_, _, err = parseUnit(`Environment="UNDERLAY_A=\"x\""`)
	says(t, fmt.Sprint(err), "UNDERLAY_A", "move it to "+envFile)
}
