package itest

import (
	"path/filepath"
	"testing"
	"time"
)

// A destination that cannot be used gives an error with the reason, and nothing changes.
func TestUnusableDestinations(t *testing.T) {
	t.Parallel()
	d := newLockedBucket(t)
	s := startSite(t, 1, d)
	p := s.Peers[0]
	s.addInOwnPack(d, []byte("saved"))
	before := d.files("")
	s.loseAll()
	s.configure("api", "dial_networks", []string{"127.0.0.1"}) // the commands name the endpoint
	s.found(1)

	nowhere := filepath.Join(t.TempDir(), "unmounted")
	for _, row := range []struct{ place, variable, says string }{
		{nowhere, "", "does not exist"},
		{t.TempDir(), "", "has no snapshot"},
		{"s3://absent/cluster", "", "does not exist"},
		{"s3://safe/other", "", "has no snapshot"},
		{d.to, "AWS_SECRET_ACCESS_KEY=wrong", "SignatureDoesNotMatch"},
		{d.to, "AWS_ACCESS_KEY_ID=wrong", "InvalidAccessKeyId"},
	} {
		u := s.user(p, d.variables()...)
		if row.variable != "" {
			u.env = append(u.env, row.variable)
		}
		u.fails("restore "+row.place+"/", row.place, row.says)
		u.fails("backup check "+row.place, row.place, row.says)
		if row.says != "has no snapshot" { // that is an empty list
			u.fails("backup ls "+row.place, row.place, row.says)
		}
	}
	for i, row := range []struct{ to, secret, says string }{
		{"s3://absent/cluster", d.s3.Secret, "does not exist"},
		{d.to, "wrong", "SignatureDoesNotMatch"},
	} {
		s.reconfigure(time.Duration(i+1)*time.Hour,
			map[string]any{"to": row.to, "s3_secret": row.secret})
		for _, command := range []string{"backup", "backup prune", "restore"} {
			s.user(p).fails(command, row.to, row.says)
		}
	}
	d.expectUnchanged(before)
	s.user(p, d.variables()...).must("restore", "--wait", d.to) // the cluster is still empty
}

// While the only peer with a destination is down, the others name it.
func TestDestinationOfAnAbsentPeer(t *testing.T) {
	t.Parallel()
	d, s := newDirectory(t), newSite(t, 3)
	disaster{oneSees: true}.start(s, d, 3, 0)
	s.backUp(s.Peers[0])
	s.Kill(s.Peers[2])
	s.AwaitReady(s.running()...)
	for _, command := range []string{"backup", "backup ls", "restore"} {
		s.user(s.Peers[0]).fails(command, "peer3", "does not answer")
	}
}
