package boottest

import (
	"fmt"
	"testing"
)

// Scripts for the volumes of the cold packs and the backups. They run as root.
const (
	eachVolume = `sudo bash -ec 'for name in cold backups; do at=/mnt/underlay-$name; %s; done'`
	// A FUSE mount without a server hangs while its device is open, and fails afterwards.
	mountFUSE = `[ -e /dev/fuse ] || mknod /dev/fuse c 10 229; exec 3<>/dev/fuse
		mount -i -t fuse -o fd=3,rootmode=40000,user_id=0,group_id=0,allow_other none $at`
	holdFUSE    = `; sleep infinity >/dev/null 2>&1 & echo $! >/run/holder-$name`
	releaseFUSE = `kill $(cat /run/holder-$name); umount -l $at`
	mountVolume = `mount --bind /srv/$name $at`
)

// TestPeerStartsWithoutItsVolumes restarts a peer whose cold place and backups are on broken
// mounts. The running service must then use the repaired ones.
func TestPeerStartsWithoutItsVolumes(t *testing.T) {
	h := installHosts(t, 1)[0]
	onVolumes := func(script string) { h.sh(fmt.Sprintf(eachVolume, script)) }
	onVolumes("mkdir $at; install -d -o underlay /srv/$name/own; " + mountVolume)
	h.add("/etc/underlay/underlay.env", "UNDERLAY_STORAGE_COLD=/mnt/underlay-cold/own\n"+
		"UNDERLAY_STORAGE_MAX=32MiB\nUNDERLAY_BACKUP_TO=/mnt/underlay-backups/own")
	h.sh("sudo underlay init --public-network=false </dev/null")
	h.await("sudo find /srv/cold/own", "/tokens/")
	h.await("head -c 60M /dev/urandom >large; sudo underlay add -q large >cid", "")

	for _, fault := range []struct{ name, begin, end string }{
		{"dead", mountFUSE, "umount -l $at"},
		{"hanging", mountFUSE + holdFUSE, releaseFUSE},
		{"absent", "true", "true"},
	} {
		t.Logf("the mounts are %s", fault.name)
		h.sh("sudo systemctl stop underlay")
		onVolumes("umount $at; " + fault.begin)
		h.sh("sudo systemctl start underlay")
		h.await("sudo underlay status || true", "do not count")

		onVolumes(fault.end + "; " + mountVolume)
		h.await("curl -fsS http://127.0.0.1:8080/ipfs/$(cat cid) | cmp - large", "")
		h.await("head -c 40M /dev/urandom | sudo underlay add -q -", "") // it fits on no disk
		h.await("sudo underlay backup", "saved snapshot")
	}
}
