package boottest

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/underlay/underlay/test/itest"
)

// host is a fresh Debian outside any cloud, at an address of the manual. Its user ops has sudo, an
// SSH key for all hosts, and the package in the home directory.
type host struct{ *instance }

// preparation runs as root on a new host. The editor of `systemctl edit` types the file /tmp/typed.
const preparation = `
useradd --create-home --shell /bin/bash --password '*' ops
echo 'ops ALL=(ALL) NOPASSWD: ALL' >/etc/sudoers.d/ops
echo "127.0.0.1 localhost $(cat /etc/hostname)" >/etc/hosts
mkdir /home/ops/.ssh
cp /etc/ssh/ssh_host_ed25519_key /home/ops/.ssh/id_ed25519
cp /etc/ssh/ssh_host_ed25519_key.pub /home/ops/.ssh/authorized_keys
echo "* $(cat /etc/ssh/ssh_host_ed25519_key.pub)" >/home/ops/.ssh/known_hosts
mv /underlay_*.deb /home/ops
chown -R ops: /home/ops
touch /etc/cloud/cloud-init.disabled
rm /etc/systemd/system/ssh.service
printf '#!/bin/sh\nfor file; do :; done\ncat /tmp/typed >"$file"\n' >/usr/local/bin/editor
chmod +x /usr/local/bin/editor
`

// bootHost boots the host 10.0.0.number.
func bootHost(t *testing.T, number int, name string) host {
	t.Helper()
	i := newInstance(t, number, "none", nil, "", os.Getenv(imageVar))
	i.id, i.addr = name, fmt.Sprint("10.0.0.", number)
	i.check(os.WriteFile(filepath.Join(i.root, "etc/hostname"), []byte(name+"\n"), 0o644))
	_, err := command("cp", os.Getenv(packageVar), i.root)
	i.check(err)
	_, err = command("chroot", i.root, "sh", "-ec", preparation)
	i.check(err)
	i.check(i.plugIn())
	h := host{i}
	h.powerOn()
	return h
}

func (h host) powerOn() {
	h.t.Helper()
	h.spawn("--boot", "--capability=CAP_NET_ADMIN") // for services with a private network
}

// awaitBoot waits until the host has started its services.
func (h host) awaitBoot() {
	h.t.Helper()
	h.await("systemctl is-active multi-user.target", "active")
}

// reboot shuts the host down in order, and boots it again.
func (h host) reboot() {
	h.t.Helper()
	h.shutDown()
	h.instance.await(waitTimeout)
	h.check(h.plugIn())
	h.powerOn()
	h.awaitBoot()
}

// try runs a script as ops, until its first failing command.
func (h host) try(script string) (string, error) {
	script = strings.ReplaceAll(script, "_amd64.", "_"+runtime.GOARCH+".")
	return h.run("timeout", fmt.Sprint(waitTimeout.Seconds()), "runuser", "--login", "ops",
		"--command", "set -e\n"+script)
}

// sh runs a script that must succeed, and returns its output.
func (h host) sh(script string) string {
	h.t.Helper()
	out, err := h.try(script)
	h.check(err)
	h.t.Logf("%s $ %s\n%.2500s", h.id, script, out)
	return out
}

// follows is sh for a script that no later step needs, so the test goes on after a failure.
func (h host) follows(script string) {
	h.t.Helper()
	if out, err := h.try(script); err != nil {
		h.t.Errorf("%s: %v", h.id, err)
	} else {
		h.t.Logf("%s $ %s\n%.600s", h.id, script, out)
	}
}

// typing runs a script with a line on its standard input.
func (h host) typing(line, script string) string {
	h.t.Helper()
	return h.sh(fmt.Sprintf("exec <<<%q\n%s", line, script))
}

// ctrlC is that key, as a line for answering.
const ctrlC = "\x03"

// answering runs a command on a terminal, and types a line once the command has printed the prompt.
// It returns all that the terminal has shown.
func (h host) answering(prompt, line, command string) string {
	h.t.Helper()
	return h.sh(fmt.Sprintf(`: >screen
		{ until grep -qsF %q screen || [ ! -e screen ]; do sleep 0.1; done; printf '%%b\r' %q; } |
			{ trap 'rm screen' EXIT; script -qfec %q screen; }`, prompt, line, command))
}

// add appends lines to a file.
func (h host) add(file, lines string) {
	h.t.Helper()
	h.sh("sudo tee -a " + file + " <<'END'\n" + lines + "\nEND")
}

// edit runs a `systemctl edit` on a terminal, and types lines into its editor.
func (h host) edit(command, lines string) {
	h.t.Helper()
	h.add("/tmp/typed", lines)
	h.sh("script -qec '" + command + "' /dev/null\nsudo rm /tmp/typed")
}

// terminal starts a script that runs until Ctrl-C, and returns a function that presses it.
func (h host) terminal(script string) (interrupt func()) {
	h.t.Helper()
	h.sh("cat >terminal <<'END'\n" + script + "\nEND\nsudo systemd-run --unit=terminal --collect " +
		"--uid=ops --same-dir -p KillSignal=SIGINT bash -e terminal")
	return func() { h.sh("sudo systemctl stop terminal") }
}

// await repeats a script until it succeeds and its output contains want.
func (h host) await(script, want string) {
	h.t.Helper()
	itest.Eventually(h.t, waitTimeout, func() error {
		out, err := h.try(script)
		if err == nil && !strings.Contains(out, want) {
			err = fmt.Errorf("%s on %s: got\n%s\nwant %q", script, h.id, out, want)
		}
		return err
	})
}

// fails runs a script that must fail with an output that contains want.
func (h host) fails(script, want string) {
	h.t.Helper()
	out, err := h.try(script)
	if err == nil || !strings.Contains(out, want) {
		h.t.Fatalf("%s on %s: got %v\n%s\nwant a failure with %q", script, h.id, err, out, want)
	}
	h.t.Logf("%s $ %s\n%.2500s", h.id, script, out)
}
