package s3test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/ipfs/boxo/ipns"
	"github.com/ipfs/boxo/path"
	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/test/itest"
	"github.com/underlay/underlay/test/testkit"
)

// publish makes a text the current version of a name, and returns the name.
func (r restoreRig) publish(label, text string) api.Name {
	cid := must(r.Peers[0].Add([]byte(label+text), "pin=false&cid-version=1"))(r)
	return must(r.api.ChangeName(r.Context(), label, api.NameRequest{Cid: cid}))(r)
}

// record returns the sequence number and the target of a name.
func (r restoreRig) record(name string) (uint64, string) {
	var found struct{ Extra []byte }
	testkit.Must(r,
		json.Unmarshal([]byte(must(r.Peers[0].RPC("routing/get", "/ipns/"+name))(r)), &found))
	rec := must(ipns.UnmarshalRecord(found.Extra))(r)
	return must(rec.Sequence())(r), must(rec.Value())(r).String()
}

func (r restoreRig) expectGateway(address string, want int) {
	r.Helper()
	if got := must(r.Peers[0].Try(http.MethodGet, r.Peers[0].Gateway+address, ""))(r); got != want {
		r.Errorf("%s: status %d, want %d", address, got, want)
	}
}

const emptyFolder = "/ipfs/bafyaabakaieac"

// outranks returns a row for a name whose record must lead to a target, and win over all earlier
// ones.
func outranks(title string, before func(restoreRig) (name, target string),
	after func(r restoreRig, name string) string) laterChange {
	return laterChange{title, func(s restoreRig) (func(), func(restoreRig)) {
		name, want := before(s)
		var last uint64
		return func() {
				name = after(s, name)
				last, _ = s.record(name)
			}, func(s restoreRig) {
				sequence, target := s.record(name)
				if target != want || sequence <= last {
					s.Errorf("got %s at %d, want %s after %d", target, sequence, want, last)
				}
			}
	}, "sequence numbers of IPNS records"}
}

func forwardNames() []laterChange {
	first := func(label string) func(restoreRig) (string, string) {
		return func(r restoreRig) (string, string) {
			n := r.publish(label, "saved")
			return n.IPNS, "/ipfs/" + n.Current().Cid
		}
	}
	plain := func(s restoreRig, text string) (string, string) {
		cid := itest.InlineCID(text)
		out := must(s.Peers[0].RPC("name/publish", cid, "key=plain", "allow-offline=true"))(s)
		return strings.Split(out, `"`)[3], "/ipfs/" + cid
	}
	down := func(label string, saved bool, flags ...string) func(restoreRig) (func(),
		func(restoreRig)) {
		return func(s restoreRig) (func(), func(restoreRig)) {
			if saved {
				s.publish(label, "saved")
			}
			var n api.Name
			return func() {
					n = s.publish(label, "later")
					s.underlay(s, append([]string{"names", "down", label}, flags...)...)
				}, func(s restoreRig) {
					s.expectGateway("/ipns/"+label, http.StatusGone)
					_, target := s.record(n.IPNS)
					same(s, "the target", target, emptyFolder)
				}
		}
	}
	return []laterChange{
		{"taken down", down("down", true, "--content"), "names that were taken down: 2"},
		{"new and taken down", down("new-down", false), "new-down"},
		{"denial", func(s restoreRig) (func(), func(restoreRig)) {
			cid := must(s.Peers[0].Add([]byte("denied later"), "cid-version=1"))(s)
			return func() { s.underlay(s, "deny", "add", cid) },
				func(s restoreRig) { s.expectGateway("/ipfs/"+cid, http.StatusGone) }
		}, "denials: 3"},
		outranks("new version", first("changed"),
			func(s restoreRig, _ string) string { return s.publish("changed", "later").IPNS }),
		outranks("removed name", first("removed"),
			func(s restoreRig, name string) string { s.underlay(s, "names", "rm", "removed"); return name }),
		outranks("new name", func(restoreRig) (string, string) { return "", emptyFolder },
			func(s restoreRig, _ string) string { return s.publish("unsaved", "later").IPNS }),
		{"stored record", forwardStoredRecord, "sequence numbers of IPNS records"},
		outranks("plain name", func(s restoreRig) (string, string) {
			must(s.Peers[0].RPC("key/gen", "plain"))(s)
			return plain(s, "saved")
		}, func(s restoreRig, name string) string { plain(s, "later"); return name }),
	}
}

// forwardStoredRecord is about the record of a client, whose key the cluster does not have.
func forwardStoredRecord(r restoreRig) (func(), func(restoreRig)) {
	key, _, err := crypto.GenerateEd25519Key(nil)
	testkit.Must(r, err)
	name := ipns.NameFromPeer(must(peer.IDFromPrivateKey(key))(r)).String()
	put := func(sequence uint64) {
		rec := must(ipns.NewRecord(key, must(path.NewPath(emptyFolder))(r), sequence,
			time.Now().Add(time.Hour), time.Minute))(r)
		must(r.Peers[0].Upload("routing/put?allow-offline=true&arg=/ipns/"+name,
			must(ipns.MarshalRecord(rec))(r)))(r)
	}
	put(1)
	return func() { put(2) }, func(s restoreRig) {
		sequence, _ := s.record(name)
		same(s, "the sequence number", fmt.Sprint(sequence), "2")
	}
}

// A new cluster outranks the records that the lost one has published since the backup. Single
// things come back, or are refused with the reason.
func TestRestoreAfterALoss(t *testing.T) {
	t.Parallel()
	lost := restoreRig{T: t, cluster: start(t, "", "--peers", "1")}
	lost.u = lost.newUser(t, "--for=owner", "--private")
	b, file := lost.u.makeBucket(t, "vault"), filepath.Join(t.TempDir(), "backup")
	lost.write(b, "key", "saved")
	saved := lost.publish("page", "saved")
	lost.underlay(t, "backup", "--state-only", file)
	lost.publish("page", "later")
	last, _ := lost.record(saved.IPNS)

	r := restoreRig{T: t,
		cluster: startWithSecret(t, string(must(os.ReadFile(filepath.Join(lost.Dir, "secret")))(t)), "1")}
	refuses := func(s restoreRig, says string, args ...string) {
		t.Helper()
		args = append([]string{"restore", file, "--api", s.Peers[0].API}, args...)
		refused(run(t, nil, itest.Underlay(t), args...))(t, says)
	}
	refuses(r, "no such account", "--bucket=vault")
	refuses(r, "no bucket", "--bucket=none")
	refuses(r, "no published name", "--name=none")
	refuses(r, "no pin of", "--pin="+itest.InlineCID("none"))
	refuses(r, "only as the content of", "--pin="+saved.Current().Cid)
	refuses(r, "--name is empty", "--name=", "--force")
	r.publish("page", "of another key")
	refuses(r, "leads to another name", "--name=page", "--force")
	r.underlay(t, "names", "rm", "page")
	refuses(r, "another key is called so", "--name=page")
	must(r.Peers[0].RPC("key/rm", "page"))(t)
	r.underlay(t, "restore", file, "--name=page")
	if sequence, target := r.record(saved.IPNS); sequence <= last ||
		target != "/ipfs/"+saved.Current().Cid {
		t.Errorf("got %s at %d, want the saved version after %d", target, sequence, last)
	}
	r.publish("page", "with the restored key")

	lost.write(b, "key", "later")
	lost.write(b, "secret-name", "later")
	refuses(lost, "use --force", "--bucket=vault")
	plan := lost.underlay(t, "restore", file, "--bucket=vault", "--force", "--dry-run")
	contains(t, plan, "removes:\n  objects: 1 (vault)\nIt replaces with the backup's version:\n"+
		"  objects: 1 (vault)\nwould")
	same(t, "after a dry run", lost.versions(b), "later later")
	lost.underlay(t, "restore", file, "--bucket=vault", "--force")
	same(t, "the private bucket", lost.versions(b), "saved")
}
