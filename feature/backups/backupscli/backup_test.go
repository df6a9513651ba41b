package backupscli

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/underlay/underlay/cli"
	"github.com/underlay/underlay/peer/pins/backup"
	"github.com/underlay/underlay/test/testkit/storetest"
)

// peerWithState has an empty state, and this response to all other requests.
func peerWithState(t *testing.T, response string) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/backup" {
			fmt.Fprint(w, response)
			return
		}
		if err := backup.Write(w, backup.Source{
			Values: func(func(backup.Value) error) error { return nil },
			Pins:   func(func(backup.Pin) error) error { return nil }}); err != nil {
			t.Error(err)
		}
	}
}

// Every form with an argument needs --state-only. A trial writes to no directory and no bucket.
func TestStateFilesNeedTheirFlag(t *testing.T) {
	store, dir := storetest.Start(t, storetest.Google()), t.TempDir()
	for name, value := range map[string]string{"AWS_ENDPOINT_URL_S3": store.URL,
		"AWS_ACCESS_KEY_ID": storetest.Key, "AWS_SECRET_ACCESS_KEY": storetest.Secret,
		"AWS_SESSION_TOKEN": "", "AWS_REGION": "auto", "AWS_EC2_METADATA_DISABLED": "true",
		"AWS_CONFIG_FILE": os.DevNull, "AWS_SHARED_CREDENTIALS_FILE": os.DevNull} {
		t.Setenv(name, value)
	}
	file, bucket := filepath.Join(dir, "pins"), "s3://bucket/state"
	places := []string{file, file + ".zst", dir, bucket, "-"}
	for _, to := range places {
		stdout, stderr, code := command(t, peerWithState(t, "{}"), "backup", to)
		if code != cli.ExitUsage || stdout != "" || !strings.Contains(stderr, "backup.to") ||
			!strings.Contains(stderr, "--state-only") {
			t.Errorf("backup %s: exit code %d, %q, %q", to, code, stdout, stderr)
		}
	}
	for _, to := range []string{dir, bucket} {
		_, stderr, code := command(t, peerWithState(t, `{"trial":true}`), "backup", "--state-only", to)
		if code == 0 || !strings.Contains(stderr, "underlay take-over") {
			t.Errorf("a trial's backup to %s: exit code %d, %q", to, code, stderr)
		}
	}
	if files, err := os.ReadDir(dir); err != nil || len(files)+len(store.List("state/")) > 0 {
		t.Errorf("the refused backups have left %v and %v, %v", files, store.List("state/"), err)
	}
	for _, to := range places {
		for flag, start := range map[string]string{"--keep=0": "saved 0 pins to " + to, "-q": "",
			"--json": `{"file":"` + to} {
			if to == "-" {
				start = `{"underlay_backup":`
			}
			stdout, stderr, code := command(t, peerWithState(t, "{}"), "backup", "--state-only", flag, to)
			if code != 0 || !strings.HasPrefix(stdout, start) || (start == "") != (stdout == "") {
				t.Errorf("backup %s %s: exit code %d, %q, %q", flag, to, code, stdout, stderr)
			}
		}
	}
	if keys := store.List("state/"); len(keys) < 2 || keys[len(keys)-1] != "state/"+latestBackup {
		t.Errorf("the bucket has %v", keys)
	}
}

// A peer of the previous release would abandon a restore, or take over, without being asked to.
func TestEarlierPeerGetsNoUnsafeRequest(t *testing.T) {
	for line, want := range map[string][]string{
		"backup stop":         nil,
		"backup stop --force": {"DELETE /backups/jobs"},
		"restore":             nil,
		"restore --take-over": {"POST /backups/jobs"},
	} {
		requests := make(chan string, 10)
		command(t, func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/backups/jobs" {
				requests <- r.Method + " " + r.URL.Path
			}
			fmt.Fprint(w, `{"to":"","every":0}`)
		}, strings.Fields(line)...)
		var got []string
		for len(requests) > 0 {
			got = append(got, <-requests)
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s sends %v, want %v", line, got, want)
		}
	}
}
