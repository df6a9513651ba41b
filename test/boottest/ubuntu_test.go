package boottest

import "testing"

// hiddenAWS is the place of the AWS command line in the image, outside every PATH.
const hiddenAWS = "usr/lib/aws-cli"

// busySnap refuses to install before it is seeded, and then fails once to reach its store. It
// installs into /snap/bin, which is not in the PATH of cloud-init here.
const busySnap = `#!/bin/sh
case $1 in
wait) touch /run/snap-seeded; exit ;;
install) ;;
*) exit 64 ;;
esac
[ -e /run/snap-seeded ] || { echo "error: the device is not seeded yet" >&2; exit 1; }
if mkdir /run/snap-tried 2>/dev/null; then echo "error: cannot reach the store" >&2; exit 1; fi
mkdir -p /snap/bin
printf '#!/bin/sh\nexec /` + hiddenAWS + ` --endpoint-url http://` + regionAddr + ` "$@"\n' >/snap/bin/aws
chmod +x /snap/bin/aws
`

// busyApt holds the lock of dpkg during the first two seconds of each machine's first apt-get, as
// unattended-upgrades may. The real apt-get runs meanwhile.
const busyApt = `#!/usr/bin/python3
import fcntl, os, subprocess, sys
real = ["/usr/bin/apt-get"] + sys.argv[1:]
if os.path.exists("/run/apt-was-busy"):
    os.execv(real[0], real)
open("/run/apt-was-busy", "w").close()
lock = open("/var/lib/dpkg/lock-frontend", "w")
fcntl.lockf(lock, fcntl.LOCK_EX)
apt = subprocess.Popen(real)
try:
    apt.wait(2)
except subprocess.TimeoutExpired:
    lock.close()
sys.exit(apt.wait())
`

// quickSleep shortens the pauses of the boot scripts to a fifth, like the balancer's checks.
const quickSleep = `#!/bin/sh
exec /usr/bin/sleep "$(($1 / 5)).$(($1 % 5 * 2))"
`

// mkfsWithoutDiscard leaves the random bytes of a volume in place, as on EBS. A loop device would
// turn discarded blocks into zeros, which keeps the large volumes of the other tests sparse.
const mkfsWithoutDiscard = `#!/bin/sh
exec /usr/sbin/mkfs.ext4 -E nodiscard "$@"
`

// layerOf returns a layer for the image with these files.
func layerOf(t *testing.T, files map[string]string) string {
	t.Helper()
	dir := t.TempDir()
	if err := writeFiles(dir, files); err != nil {
		t.Fatal(err)
	}
	return dir
}

// ubuntuLayer returns a layer for the image, with the quirks of Ubuntu at its first boot.
func ubuntuLayer(t *testing.T) string {
	t.Helper()
	return layerOf(t, map[string]string{"usr/bin/snap": busySnap, "usr/local/bin/apt-get": busyApt,
		"usr/local/bin/sleep": quickSleep})
}
