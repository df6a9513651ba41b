package itest

import (
	"strings"
	"testing"
)

// After the first token the cluster needs credentials. Each token allows what its scope says until
// it is revoked, and is shown only when it is created.
func TestCommandLineTokens(t *testing.T) {
	t.Parallel()
	c := Start(t)
	u := c.shell()
	open := append([]string(nil), u.env...)
	admin := strings.TrimSpace(u.must("token", "create", "-q", "--scope=admin", "me"))
	if out := u.run("", "pin", "ls"); out.code != 5 ||
		!strings.Contains(out.stderr, "UNDERLAY_TOKEN") {
		t.Errorf("pin ls without a credential: %+v, want code 5 and a hint to UNDERLAY_TOKEN", out)
	}
	u.env = append(u.env, "UNDERLAY_TOKEN="+admin)
	reader := strings.TrimSpace(u.must("token", "create", "-q", "--scope=read",
		"--expire-in=1h", "reader"))
	for _, test := range []struct {
		args []string
		code int
	}{
		{[]string{"status"}, 0}, {[]string{"pin", "ls"}, 0}, {[]string{"pin", "add", idCID}, 5},
		{[]string{"gc"}, 5}, {[]string{"token", "ls"}, 5},
	} {
		if out := u.run("", append([]string{"--token", reader}, test.args...)...); out.code != test.code {
			t.Errorf("%v with the scope read: %+v, want code %d", test.args, out, test.code)
		}
	}
	if out := u.run("", "--auth", "anybody:"+reader, "token", "self"); out.code != 0 ||
		!strings.Contains(out.stdout, "reader: read, expires in") {
		t.Errorf("token self with the token as password: %+v, want reader: read and the expiry", out)
	}
	list := u.must("token", "ls")
	if strings.Contains(list, admin) || strings.Contains(list, reader) ||
		!strings.Contains(list, "reader  read") {
		t.Errorf("token ls: %s, want reader with its scope, and no token", list)
	}
	var id string
	for line := range strings.Lines(list) {
		if fields := strings.Fields(line); fields[1] == "reader" {
			id = fields[0]
		}
	}
	u.must("token", "rm", id)
	if out := u.run("", "--token", reader, "--api", c.Peers[2].API, "id"); out.code != 5 {
		t.Errorf("id with a revoked token: %+v, want code 5", out)
	}
	if out := u.run("", "token", "rm", id); out.code != 3 {
		t.Errorf("second token rm: %+v, want code 3", out)
	}
	// Without tokens the cluster is open again, which the checks at the end of the test need.
	u.must("token", "rm", "--force", strings.Fields(strings.Split(list, "\n")[1])[0])
	u.env = open
	u.must("status")
}

// Users have quotas, which the command line sets, shows and changes. A request over a quota fails
// with the reason.
func TestCommandLineUsers(t *testing.T) {
	t.Parallel()
	c := Start(t)
	u := c.shell()
	open := append([]string(nil), u.env...)
	for _, args := range [][]string{{"ann", "--scope=admin"},
		{"bob", "--scope=add,pin", "--max-pins=1", "--max-bytes=1KiB"}} {
		if out := u.run("correct horse\n", append([]string{"user", "add"}, args...)...); out.code != 0 ||
			out.stdout != "added "+args[0]+"\n" {
			t.Fatalf("user add %v: %+v", args, out)
		}
		u.env = append(open, "UNDERLAY_AUTH=ann:correct horse")
	}
	bob := newUser(t)
	bob.env = append(bob.env, "UNDERLAY_API="+c.Peers[2].API, "UNDERLAY_AUTH=bob:correct horse")
	bob.must("pin", "add", InlineCID("one"))
	if out := bob.run("two", "add", "-"); out.code != 1 ||
		!strings.Contains(out.stderr, "user bob has 1 of 1 pins (max_pins)") {
		t.Errorf("second pin with max_pins=1: %+v, want code 1 and the reason", out)
	}
	if list := u.must("user", "ls"); !strings.Contains(list, "1 of 1") ||
		!strings.Contains(list, "of 1.0 KiB") {
		t.Errorf("user ls: %s, want 1 of 1 pins and the limit of bytes", list)
	}
	u.must("user", "update", "--max-pins=none", "bob")
	if out := bob.run(strings.Repeat("two", 1000), "add", "-"); out.code != 1 ||
		!strings.Contains(out.stderr, "max_bytes") {
		t.Errorf("add over max_bytes: %+v, want code 1 and the reason", out)
	}
	if out := bob.run("two", "add", "-q", "-"); out.code != 0 {
		t.Errorf("add below max_bytes: %+v, want code 0", out)
	}
	if self := bob.must("token", "self"); !strings.HasPrefix(self, "user bob: pin,add, expires "+
		"never\npins: 2, size: ") {
		t.Errorf("token self of a user: %s, want scopes and usage", self)
	}
	if got := u.must("__complete", "user", "rm", ""); !strings.Contains(got, "ann") ||
		!strings.Contains(got, "bob") {
		t.Errorf("completion of user rm: %s, want ann and bob", got)
	}
	if out := u.run("another horse\n", "user", "passwd", "bob"); out.code != 0 {
		t.Errorf("user passwd: %+v, want code 0", out)
	}
	if out := bob.run("", "pin", "ls"); out.code != 5 {
		t.Errorf("pin ls with the old password: %+v, want code 5", out)
	}
	u.must("user", "rm", "bob")
	if list := u.must("pin", "ls", "-q"); len(strings.Fields(list)) != 2 {
		t.Errorf("pins after the removal of their user: %s, want 2", list)
	}
	job := strings.TrimSpace(u.must("token", "create", "-q", "--scope=pin", "--max-pins=1", "nightly"))
	u.must("--token", job, "pin", "add", InlineCID("three"))
	if out := u.run("", "--token", job, "pin", "add", InlineCID("four")); out.code != 1 ||
		!strings.Contains(out.stderr, "token nightly has 1 of 1 pins") {
		t.Errorf("second pin of a token with max_pins=1: %+v, want code 1 and its name", out)
	}
	u.must("token", "rm", strings.Fields(strings.Split(u.must("token", "ls"), "\n")[1])[0])
	u.must("user", "rm", "--force", "ann")
	u.env = open
	u.must("status")
}
