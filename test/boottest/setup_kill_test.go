package boottest

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
)

// killer takes the place of systemctl. In the call with the number KILL_AT it kills its caller, and
// the call goes on without it.
const killer = `#!/bin/sh
echo "$*" >>/run/calls
[ "$(wc -l </run/calls)" != "$KILL_AT" ] || kill -KILL $PPID
exec /usr/bin/systemctl "$@"`

const (
	lowPorts = "/etc/systemd/system/underlay.service.d/low-ports.conf"
	// restoreSettings returns to the files in /root/before.
	restoreSettings = "sudo rm -r /etc/underlay\nsudo cp -a /root/before /etc/underlay"
	// likeNew undoes init and join.
	likeNew = emptyData + "\n" + restoreSettings + "\nsudo systemctl disable underlay"
	// outcome prints all that a command may have changed, except the secrets.
	outcome = `sudo find /etc/underlay /etc/systemd/system -path '*underlay*' -printf '%p %M %u:%g\n' |
			sort
		sudo find /etc/underlay /etc/systemd/system -type f -path '*underlay*' ! -name secret \
			! -name admin-token | sort | xargs sudo cat
		stat -c '%A %U:%G' /var/lib/underlay
		systemctl show -p ActiveState -p UnitFileState -p NeedDaemonReload underlay
		sudo ss -Hltnp | awk '/"underlay"/ {print $4}' | sort`
	listSecrets = `sudo find /etc/underlay \( -name secret -o -name admin-token \) -exec sha256sum {} +`
)

// victim is a command that the test kills.
type victim struct {
	name, args string
	reset      string   // a script that returns to the state before the command
	writes     []string // the files that the command writes
}

// TestKilledSetup kills each command in each call of systemctl, before it puts each file in place,
// and before it prints its result. A repeat must then end like a run that was not killed.
func TestKilledSetup(t *testing.T) {
	hosts := installHosts(t, 3)
	for _, h := range hosts {
		h.sh("sudo mkdir /opt/killer")
		h.add("/opt/killer/systemctl", killer)
		h.add("/etc/underlay/underlay.env", "UNDERLAY_DRAIN_DELAY=0s")
		h.sh(noDropIns + "\nsudo chmod +x /opt/killer/systemctl")
	}
	const settings = "/etc/underlay/underlay.yaml"
	firstFiles := []string{"/etc/underlay/secret", "/etc/underlay/admin-token", settings}

	h := hosts[0]
	h.sh("sudo cp -a /etc/underlay /root/package\n" + makeAuthority)
	h.killEverywhere(victim{"init", "init --public-network=false", likeNew, firstFiles})
	cid := h.word("echo kept | sudo underlay add -q -")
	h.killEverywhere(victim{"init of a running peer", "init" + withDomain,
		restoreSettings + "\n" + noDropIns + "\nsudo systemctl restart underlay",
		[]string{lowPorts, "/etc/underlay/acme-roots.pem", settings}})
	h.killEverywhere(victim{"invite", "peers invite 10.0.0.2", restoreSettings, []string{settings}})
	shows(t, h.sh("sudo underlay pin ls"), cid)

	h.sh("sudo rm -r /root/before\nsudo mv /root/package /root/before\n" + likeNew)
	h.sh("sudo underlay init -q --public-network=false --peers 10.0.0.1,10.0.0.2,10.0.0.3 >ticket\n" +
		"scp ticket 10.0.0.2:\nscp ticket 10.0.0.3:")
	hosts[1].killEverywhere(victim{"join", "join ticket", likeNew, firstFiles})
	shows(t, hosts[2].sh("sudo underlay join ticket"), "cluster of 3 members")
	awaitVoters(hosts...)
}

// killEverywhere runs a command once to its end. Then it kills and repeats it at each point.
func (h host) killEverywhere(v victim) {
	h.t.Helper()
	h.sh("sudo rm -rf /root/before /run/calls\nsudo cp -a /etc/underlay /root/before")
	const withKiller = "env PATH=/opt/killer:/usr/bin"
	command := "underlay " + v.args
	progress := regexp.MustCompile("underlay: stopping the peer.*\n") // a repeat may not need that
	result := func(out string) string { return progress.ReplaceAllString(out, "") + h.quietly(outcome) }
	want := result(h.sh("sudo " + withKiller + " " + command))

	type point struct{ name, wrapper string }
	var points []point
	for i, call := range strings.Split(h.word("sudo cat /run/calls"), "\n") {
		points = append(points, point{"in systemctl " + call, fmt.Sprint(withKiller, " KILL_AT=", i+1)})
	}
	const strace = "strace -f -b execve -o /dev/null -e trace=%s -e inject=%[1]s:signal=KILL -P %s"
	for _, file := range v.writes {
		points = append(points, point{"before " + file, fmt.Sprintf(strace, "/^rename", file)})
	}
	points = append(points, point{"before its output", fmt.Sprintf(strace, "write", "$PWD/output")})

	for _, p := range points {
		h.t.Logf("%s is killed %s", v.name, p.name)
		h.quietly(v.reset + "\nsudo rm -f /run/calls")
		h.fails("sudo "+p.wrapper+" "+command+" >output || { echo status $?; false; }", "status 137")
		secrets := h.quietly(listSecrets)
		if got := result(h.quietly("sudo " + command)); got != want {
			h.t.Errorf("%s, killed %s and repeated, %s", v.name, p.name, difference(got, want))
		}
		shows(h.t, h.quietly(listSecrets), strings.Fields(secrets)...)
	}
	h.repeats("sudo " + command)
}

// difference describes the first line at which two different texts differ.
func difference(got, want string) string {
	a, b := strings.Split(got+"\n(the end)", "\n"), strings.Split(want+"\n(the end)", "\n")
	i := 0
	for a[i] == b[i] {
		i++
	}
	return fmt.Sprintf("ends with the line %q in the place of %q", a[i], b[i])
}
