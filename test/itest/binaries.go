package itest

import (
	"crypto/sha256"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/underlay/underlay/test/testkit"
)

// Packages of the programs that tests run.
const (
	module      = "github.com/underlay/underlay"
	underlayPkg = module + "/cmd/underlay"
	ipfsPkg     = "github.com/ipfs/kubo/cmd/ipfs"
	ctlPkg      = "github.com/ipfs-cluster/ipfs-cluster/cmd/ipfs-cluster-ctl"
	servicePkg  = "github.com/ipfs-cluster/ipfs-cluster/cmd/ipfs-cluster-service"
	followPkg   = "github.com/ipfs-cluster/ipfs-cluster/cmd/ipfs-cluster-follow"
)

// moduleOf returns the directory of the module that builds a program. IPFS Cluster has its own,
// because its dependencies differ from ours.
func moduleOf(pkg string) string {
	if pkg == ctlPkg || pkg == servicePkg || pkg == followPkg {
		return filepath.Join(root(), "internal", "tools", "cluster")
	}
	return root()
}

// root returns the top directory of the source tree, which is above the folder of every test.
func root() string {
	dir, err := filepath.Abs(".")
	if err != nil {
		panic(err)
	}
	for dir != "/" {
		if _, err := os.Stat(filepath.Join(dir, "go.mod")); err == nil {
			break
		}
		dir = filepath.Dir(dir)
	}
	return dir
}

// Program builds the program of a package, and returns its path. Ours are in the folder bin.
// BUILT_PROGRAMS lists paths in bin that are taken as they are, because even a build without
// changes takes seconds. Stock programs are kept in the user's cache.
func Program(t testing.TB, pkg string) string {
	t.Helper()
	path, err := build(pkg)
	if err != nil {
		t.Fatal(err)
	}
	return path
}

// Underlay returns the path of the binary under test.
func Underlay(t testing.TB) string { t.Helper(); return Program(t, underlayPkg) }

// Kubo returns the path of kubo's stock program, in the version that we embed.
func Kubo(t testing.TB) string { t.Helper(); return Program(t, ipfsPkg) }

// ClusterCtl returns the path of IPFS Cluster's stock command line client.
func ClusterCtl(t testing.TB) string { t.Helper(); return Program(t, ctlPkg) }

// ClusterService returns the path of the stock cluster peer.
func ClusterService(t testing.TB) string { t.Helper(); return Program(t, servicePkg) }

// ClusterFollow returns the path of the stock follower of a cluster.
func ClusterFollow(t testing.TB) string { t.Helper(); return Program(t, followPkg) }

// building has a func() (string, error) for each package, which builds it once in a test process.
var building sync.Map

func build(pkg string) (string, error) {
	once, _ := building.LoadOrStore(pkg, sync.OnceValues(func() (string, error) {
		if !strings.HasPrefix(pkg, module) {
			return stockProgram(pkg)
		}
		name, isBuilt := builtProgram(filepath.Base(pkg))
		out := filepath.Join(root(), "bin", name)
		if !isBuilt {
			if err := compile(root(), pkg, out); err != nil {
				return "", err
			}
		}
		_, err := os.Stat(out) // also makes Go's test cache depend on the program
		return out, err
	}))
	return once.(func() (string, error))()
}

// builtProgram returns the path of a program in bin, and whether BUILT_PROGRAMS lists it.
func builtProgram(name string) (path string, isBuilt bool) {
	for path := range strings.FieldsSeq(os.Getenv("BUILT_PROGRAMS")) {
		if filepath.Base(path) == name {
			return path, true
		}
	}
	return name, false
}

// stockProgram returns another project's program, in the version that its go.mod selects.
func stockProgram(pkg string) (string, error) {
	versions, err := os.ReadFile(filepath.Join(moduleOf(pkg), "go.mod"))
	if err != nil {
		return "", err
	}
	name := fmt.Sprintf("stock-%.6x/%s", sha256.Sum256(versions), filepath.Base(pkg))
	return testkit.Cached(name, func(out string) error { return compile(moduleOf(pkg), pkg, out) })
}

// compile builds a package of the module in dir. Test processes take turns: otherwise one could
// write a program that another is starting. The later one finds it up to date.
func compile(dir, pkg, out string, flags ...string) error {
	source, err := os.Open(dir)
	if err != nil {
		return fmt.Errorf("build %s: %w", pkg, err)
	}
	defer source.Close() // releases the lock
	if err := syscall.Flock(int(source.Fd()), syscall.LOCK_EX); err != nil {
		return fmt.Errorf("build %s: lock %s: %w", pkg, dir, err)
	}
	args := append([]string{"build", "-trimpath", "-ldflags", "-s -w", "-o", out}, flags...)
	cmd := exec.Command("go", append(args, pkg)...)
	cmd.Dir = dir
	cmd.Env = append(os.Environ(), "CGO_ENABLED=0") // `make race` sets it to 1
	if pkg == servicePkg || pkg == followPkg {      // they share most packages
		// Later versions of net/http cancel uploads that the service answers before it has read them.
		cmd.Env = append(cmd.Env, "GOTOOLCHAIN=go1.26.8")
	}
	if msg, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("build %s: %w\n%s", pkg, err, msg)
	}
	return nil
}

// environ returns the environment for peers. Variables of the tests begin with UNDERLAY_ too, and a
// peer would read them as settings. GOGC would turn off its own pacing of the garbage collector.
func environ() []string {
	return slices.DeleteFunc(os.Environ(), func(v string) bool {
		return strings.HasPrefix(v, "UNDERLAY_") || strings.HasPrefix(v, "GOGC=")
	})
}

// run runs a stock client and returns its output. The test fails at once if the client does.
func run(t testing.TB, pkg string, args ...string) string {
	t.Helper()
	cmd := exec.Command(Program(t, pkg), args...)
	cmd.Env = append(os.Environ(), "IPFS_PATH="+t.TempDir()) // never the user's own repository
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%s %v: %v\n%s", filepath.Base(pkg), args, err, out)
	}
	return string(out)
}

// IPFS runs kubo's stock command line client.
func IPFS(t testing.TB, args ...string) string { t.Helper(); return run(t, ipfsPkg, args...) }

// Ctl runs IPFS Cluster's stock command line client.
func Ctl(t testing.TB, args ...string) string { t.Helper(); return run(t, ctlPkg, args...) }
