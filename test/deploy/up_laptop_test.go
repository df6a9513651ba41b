package deploy

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/underlay/underlay/test/testkit"
)

// execCLI returns a script that starts a process of the AWS command line.
func execCLI(program string) string {
	return fmt.Sprintf(`export PATH=%q; exec %q "$@"`, os.Getenv("PATH"), program)
}

// startCLI returns a script that runs the real AWS command line. Unless UNDERLAY_AWS_CLI names a
// program, all commands share one process, except those that read an inherited pipe.
func startCLI(t *testing.T) string {
	t.Helper()
	if program := os.Getenv("UNDERLAY_AWS_CLI"); program != "" {
		return execCLI(program)
	}
	python := tool(t, "python3", "apt-get install python3")
	if exec.Command(python, "-c", "import awscli; assert awscli.__version__ < '2'").Run() != nil {
		t.Skip("version 1 of the AWS command line is missing: pip install awscli")
	}
	server := exec.CommandContext(t.Context(), python, "testdata/resident_cli.py")
	server.Stderr = os.Stderr
	out, err := server.StdoutPipe()
	testkit.Must(t, err)
	testkit.Must(t, server.Start())
	t.Cleanup(func() { _ = server.Wait() }) // the context has killed it
	var port int
	_, err = fmt.Fscan(out, &port)
	testkit.Must(t, err)
	return "if [[ $* == */dev/fd/* ]]; then " + execCLI("aws") + "; fi\n" +
		fmt.Sprintf("set -e; exec 3<>/dev/tcp/127.0.0.1/%d", port) + `
call=$(mktemp -d "$HOME/call.XXXXXX")
printf '%s\0' "$@" >"$call/args"
printf '%s\0' "$PWD" >"$call/cwd"
for name in HOME ${!AWS_*}; do printf '%s\0' "$name=${!name}"; done >"$call/env"
echo "$call" >&3
read -r code <&3
cat "$call/out"
cat "$call/err" >&2
exit "$code"`
}

// laptop is a copy of the folder deploy on a computer that has only programs of macOS. The compiler
// and the packer are fakes, and each build differs. The user's settings of AWS do not suit a
// script.
type laptop struct {
	*fakes
	*account
	t    *testing.T
	home string
}

func newLaptop(t *testing.T, a *account, cli string) *laptop {
	t.Helper()
	home := filepath.Join(t.TempDir(), "my home")
	l := &laptop{newFakes(t, home), a, t, home}
	testkit.Must(t, os.CopyFS(filepath.Join(home, "deploy"), os.DirFS(filepath.Join(root, "deploy"))))
	testkit.Must(t, os.Mkdir(filepath.Join(home, "tmp"), 0o700))
	for name := range strings.FieldsSeq("awk bash cat cut dirname grep mkdir mktemp openssl paste " +
		"rm sed shasum sort tail tee tr") {
		testkit.Must(t, os.Symlink(tool(t, name, "macOS has it"), filepath.Join(l.dir, name)))
	}
	l.add("aws", `echo "$*" >>"$LOG"`+"\n"+cli)
	l.add("sleep", "")
	l.add("make", `[ -z "$BROKEN_BUILD" ] && deploy/package/package.sh bin "${2#ARCH=}"`)
	l.add("go", `if [ "$1" = env ]; then echo darwin; else [ "$GOOS" = linux ]; fi`)
	l.add("underlay", "echo 0.6.0")
	l.add("nfpm", `openssl rand -hex 8 >"$7"`)
	testkit.WriteFile(t, filepath.Join(home, "config"),
		"[default]\nregion = eu-west-1\noutput = table\ncli_pager = false\ncli_auto_prompt = on\n")
	l.env = []string{"PATH=" + l.dir, "HOME=" + home, "LOG=" + home + "/log",
		"TMPDIR=" + home + "/tmp", "AWS_CONFIG_FILE=" + home + "/config", "AWS_REGION=" + region,
		"AWS_ENDPOINT_URL=" + a.endpoint, "AWS_EC2_METADATA_DISABLED=true", "AWS_MAX_ATTEMPTS=1",
		"AWS_ACCESS_KEY_ID=test", "AWS_SECRET_ACCESS_KEY=test"}
	return l
}

// shell runs a script with an input, in a process group that the account may interrupt.
func (l *laptop) shell(script, input string) (string, error) {
	cmd := exec.CommandContext(l.t.Context(), "bash", "-c", script)
	var out strings.Builder
	cmd.Dir, cmd.Env, cmd.SysProcAttr = l.home, l.env, &syscall.SysProcAttr{Setpgid: true}
	cmd.Stdin, cmd.Stdout, cmd.Stderr = strings.NewReader(input), &out, &out
	testkit.Must(l.t, cmd.Start())
	l.locked(func() { l.group = cmd.Process.Pid })
	err := cmd.Wait()
	return strings.TrimSpace(out.String()), err
}

// byHand runs commands of the user, which must succeed.
func (l *laptop) byHand(script string) string {
	l.t.Helper()
	out, err := l.shell("set -e; export AWS_DEFAULT_REGION=$AWS_REGION AWS_DEFAULT_OUTPUT=text "+
		"AWS_CLI_AUTO_PROMPT=off\n"+script, "")
	if err != nil {
		l.t.Fatalf("%s: %v\n%s", script, err, out)
	}
	return out
}
