package boottest

import (
	"fmt"
	"maps"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"strings"
)

// missing returns the reason why no machine can boot here, or an empty text.
func missing() string {
	if runtime.GOOS != "linux" || os.Geteuid() != 0 {
		return "booting machines needs root on Linux"
	}
	absent := make(map[string]bool)
	for tool, pkg := range map[string]string{
		"systemd-nspawn": "systemd-container", "debootstrap": "debootstrap", "ip": "iproute2",
		"wget":    "wget",
		"losetup": "util-linux", "nsenter": "util-linux",
		"haproxy": "haproxy",
	} {
		if _, err := exec.LookPath(tool); err != nil {
			absent[pkg] = true
		}
	}
	if len(absent) > 0 {
		return "booting machines needs tools: apt-get install " +
			strings.Join(slices.Sorted(maps.Keys(absent)), " ")
	}
	probe := exec.Command("true")
	probe.SysProcAttr = inNamespaces()
	if err := probe.Run(); err != nil {
		return fmt.Sprintf("booting machines needs namespaces: %v", err)
	}
	if out, err := command("losetup", "--find"); err != nil {
		return "booting machines needs loop devices: " + out
	}
	if raw, err := os.ReadFile("/proc/filesystems"); err != nil ||
		!strings.Contains(string(raw), "\toverlay\n") {
		return "booting machines needs overlayfs, which this kernel lacks"
	}
	return ""
}
