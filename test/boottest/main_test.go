package boottest

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"runtime"
	"syscall"
	"testing"
)

// Environment variables of the test processes.
const (
	// Empty: skip the tests; inside: this process has namespaces.
	stageVar    = "UNDERLAY_BOOT"
	skipVar     = "UNDERLAY_BOOT_SKIP"     // the reason why no machine can boot here
	imageVar    = "UNDERLAY_BOOT_IMAGE"    // the root file system of all machines
	packageVar  = "UNDERLAY_BOOT_PACKAGE"  // the package under test
	previousVar = "UNDERLAY_BOOT_PREVIOUS" // a release or a commit; inside: its package
	inside      = "inside"
)

func TestMain(m *testing.M) { os.Exit(run(m)) }

// run runs the tests and returns their exit code. It first prepares everything that needs the
// network. Then it starts a second process in new namespaces, which runs the tests.
func run(m *testing.M) int {
	switch os.Getenv(stageVar) {
	case "":
		return m.Run()
	case inside:
		if err := isolate(); err != nil {
			fmt.Fprintln(os.Stderr, "boottest:", err)
			return 1
		}
		return m.Run()
	}
	err := os.Setenv("PATH", os.Getenv("PATH")+":/usr/sbin:/sbin")
	if why := missing(); err == nil && why != "" {
		if err = os.Setenv(skipVar, why); err == nil {
			return m.Run()
		}
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "boottest:", err)
		return 1
	}
	ctx, cancel := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer cancel()
	code, err := runInside(ctx)
	if err != nil {
		fmt.Fprintln(os.Stderr, "boottest:", err)
	}
	return code
}

// runInside prepares the image and the packages, and runs the tests in new namespaces. These end
// with this process.
func runInside(ctx context.Context) (code int, err error) {
	image, err := prepareImage(ctx)
	if err != nil {
		return 1, err
	}
	current, previous, err := preparePackages(ctx)
	if err != nil {
		return 1, err
	}
	dir, err := os.MkdirTemp("", "underlay-boot-")
	if err != nil {
		return 1, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()

	runtime.LockOSThread() // Pdeathsig ends the child with the thread that has started it
	cmd := exec.CommandContext(ctx, "/proc/self/exe", os.Args[1:]...)
	cmd.Stdout, cmd.Stderr = os.Stdout, os.Stderr
	cmd.Env = append(os.Environ(), stageVar+"="+inside, "TMPDIR="+dir, imageVar+"="+image,
		packageVar+"="+current, previousVar+"="+previous)
	cmd.SysProcAttr = inNamespaces()
	if err := cmd.Run(); err != nil && cmd.ProcessState == nil {
		return 1, fmt.Errorf("start the tests in namespaces: %w", err)
	}
	if code := cmd.ProcessState.ExitCode(); code >= 0 {
		return code, nil
	}
	return 1, fmt.Errorf("a signal ended the tests: %s", cmd.ProcessState)
}

// isolate separates the mounts of this process from the host's, and creates the machines' network.
func isolate() error {
	err := errors.Join(
		mount("", "/", "", allPrivate, ""),
		mount("proc", "/proc", "proc", 0, ""),
		mount("tmpfs", "/run", "tmpfs", 0, "mode=755"),
		os.MkdirAll("/run/netns", 0o755),
	)
	if err != nil {
		return err
	}
	return makeNetwork()
}

// need skips the test if no machine can boot here.
func need(t *testing.T) {
	t.Helper()
	if os.Getenv(stageVar) == "" {
		t.Skip("this test boots machines: run make test-boot")
	}
	if why := os.Getenv(skipVar); why != "" {
		t.Skip(why)
	}
}

// command runs a program and returns its output.
func command(name string, args ...string) (string, error) {
	return commandContext(context.Background(), name, args...)
}

func commandContext(ctx context.Context, name string, args ...string) (string, error) {
	out, err := exec.CommandContext(ctx, name, args...).CombinedOutput()
	if err != nil {
		return string(out), fmt.Errorf("%s %v: %w\n%s", name, args, err, out)
	}
	return string(out), nil
}
