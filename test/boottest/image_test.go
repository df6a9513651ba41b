package boottest

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

// Packages that Debian's images for EC2 have in addition to the minimal system, and the tools of
// the tests.
const (
	basePackages = "systemd,systemd-sysv,dbus,udev,e2fsprogs,xfsprogs,curl,jq,ca-certificates,iproute2,locales,sudo,openssh-server"
	// Some of these have dependencies that debootstrap cannot resolve.
	laterPackage = "cloud-init prometheus awscli pebble strace"
)

// imageFiles are the additional files of the image. The drain delay is a fifth of that on AWS,
// because the balancer's checks are five times as frequent.
var imageFiles = map[string]string{
	"etc/cloud/cloud.cfg.d/90-ec2.cfg": `datasource_list: [Ec2]
datasource: {Ec2: {strict_id: false, metadata_urls: ["http://169.254.169.254"], max_wait: 60, timeout: 5}}
locale: false
users: []
ssh_deletekeys: false
ssh_genkeytypes: []
apt: {preserve_sources_list: true}
manage_etc_hosts: true
`,
	"etc/systemd/system/underlay.service.d/drain.conf": "[Service]\nEnvironment=UNDERLAY_DRAIN_DELAY=5s\n",
	// In a container, systemd ignores the devices in fstab.
	"etc/systemd/system/fstab.service": "[Unit]\nDefaultDependencies=no\nBefore=local-fs.target\n" +
		"[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=/usr/bin/mount --all\n",
	"etc/systemd/system/local-fs.target.d/fstab.conf": "[Unit]\nWants=fstab.service\n",
	"etc/systemd/journald.conf.d/keep.conf":           "[Journal]\nStorage=persistent\n",
	// The machine's own disk needs no syncs.
	"etc/dpkg/dpkg.cfg.d/unsafe": "force-unsafe-io\n",
	"etc/fstab":                  "",
	"etc/machine-id":             "",
	"etc/resolv.conf":            "",
}

// imageMasks are units that most machines do not need.
var imageMasks = []string{"apt-daily.timer", "apt-daily-upgrade.timer", "e2scrub_all.timer",
	"fstrim.timer", "dpkg-db-backup.timer", "console-getty.service", "ssh.service",
	"prometheus.service"}

// prepareImage returns the root file system of the machines. It installs this machine's release of
// Debian, and caches the result.
func prepareImage(ctx context.Context) (string, error) {
	suite, mirror, err := debian()
	if err != nil {
		return "", err
	}
	// fmt prints maps in the order of their keys.
	recipe := sha256.Sum256(fmt.Append(nil, suite, mirror, basePackages, laterPackage, imageFiles,
		imageMasks))
	cache, err := cacheDir()
	if err != nil {
		return "", err
	}
	image := filepath.Join(cache, "image-"+hex.EncodeToString(recipe[:6]))
	if _, err := os.Stat(image); err == nil {
		return image, nil
	}
	fmt.Fprintln(os.Stderr, "boottest: building the image of the machines; later runs reuse it")
	made, err := os.MkdirTemp(cache, "new-")
	if err != nil {
		return "", err
	}
	defer os.RemoveAll(made)
	if err := errors.Join(bootstrap(ctx, made, suite, mirror), configure(made),
		os.Chmod(made, 0o755)); err != nil {
		return "", err
	}
	return image, os.Rename(made, image)
}

// bootstrap installs Debian into a directory.
func bootstrap(ctx context.Context, dir, suite, mirror string) error {
	if _, err := commandContext(ctx, "debootstrap", "--variant=minbase", "--include="+basePackages,
		suite, dir, mirror); err != nil {
		return err
	}
	names, err := os.ReadFile("/etc/resolv.conf")
	if err != nil {
		return err
	}
	if err := os.WriteFile(filepath.Join(dir, "etc/resolv.conf"), names, 0o644); err != nil {
		return err
	}
	for _, step := range []string{"update -q", "install -qy --no-install-recommends " +
		laterPackage, "clean"} {
		if _, err := commandContext(ctx, "chroot", dir, "/bin/sh", "-c",
			"DEBIAN_FRONTEND=noninteractive apt-get "+step); err != nil {
			return err
		}
	}
	// Ubuntu has no AWS command line. The snap in ubuntu_test.go installs this one.
	return os.Rename(filepath.Join(dir, "usr/bin/aws"), filepath.Join(dir, hiddenAWS))
}

// configure writes imageFiles and masks imageMasks.
func configure(dir string) error {
	if err := writeFiles(dir, imageFiles); err != nil {
		return err
	}
	for _, unit := range imageMasks {
		if err := os.Symlink("/dev/null", filepath.Join(dir, "etc/systemd/system", unit)); err != nil {
			return err
		}
	}
	return nil
}

// writeFiles writes files below a directory. Scripts become executable.
func writeFiles(dir string, files map[string]string) error {
	for name, content := range files {
		path, mode := filepath.Join(dir, name), os.FileMode(0o644)
		if strings.HasPrefix(content, "#!") {
			mode = 0o755
		}
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755),
			os.WriteFile(path, []byte(content), mode)); err != nil {
			return err
		}
	}
	return nil
}

// debian returns the release and the mirror of this machine's Debian.
func debian() (suite, mirror string, err error) {
	out, err := command("apt-get", "indextargets", "--format", "$(ORIGIN) $(LABEL) $(COMPONENT) "+
		"$(CODENAME) $(SITE)", "Identifier: Packages")
	if err != nil {
		return "", "", fmt.Errorf("find a mirror of Debian: %w", err)
	}
	for line := range strings.Lines(out) {
		f := strings.Fields(line)
		if len(f) == 5 && f[0] == "Debian" && f[1] == "Debian" && f[2] == "main" &&
			!strings.Contains(f[3], "-") {
			return f[3], f[4], nil
		}
	}
	return "", "", errors.New("find a mirror of Debian: the sources of apt have none")
}

// cacheDir returns the directory for images and packages, which later runs reuse.
func cacheDir() (string, error) {
	dir, err := os.UserCacheDir()
	if err != nil {
		return "", err
	}
	dir = filepath.Join(dir, "underlay-boot")
	return dir, os.MkdirAll(dir, 0o755)
}
