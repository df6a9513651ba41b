package backupscli

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/underlay/underlay/peer/pins/backup"
	"github.com/underlay/underlay/test/testkit/storetest"
)

// peerWithState has an empty state, and this overview.
func peerWithState(t *testing.T, overview string) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/backup" {
			fmt.Fprint(w, overview)
			return
		}
		if err := backup.Write(w, backup.Source{
			Values: func(func(backup.Value) error) error { return nil },
			Pins:   func(func(backup.Pin) error) error { return nil }}); err != nil {
			t.Error(err)
		}
	}
}

// Every form with an argument says that it saved no content, and keeps its standard output.
func TestStateFilesSayWhatIsMissing(t *testing.T) {
	store, dir := storetest.Start(t, storetest.Google()), t.TempDir()
	for name, value := range map[string]string{"AWS_ENDPOINT_URL_S3": store.URL,
		"AWS_ACCESS_KEY_ID": storetest.Key, "AWS_SECRET_ACCESS_KEY": storetest.Secret,
		"AWS_SESSION_TOKEN": "", "AWS_REGION": "auto", "AWS_EC2_METADATA_DISABLED": "true",
		"AWS_CONFIG_FILE": os.DevNull, "AWS_SHARED_CREDENTIALS_FILE": os.DevNull} {
		t.Setenv(name, value)
	}
	advices := map[string]string{`{"backup":{"destination":true}}`: "the cluster's backup.to",
		`{"backup":{}}`: "set backup.to", "unreadable": "set backup.to"}
	file := filepath.Join(dir, "pins")
	for _, to := range []string{file, file + ".zst", dir, "s3://bucket/state", "-"} {
		for flag, start := range map[string]string{"--keep=0": "saved 0 pins to " + to, "-q": "",
			"--json": `{"file":"` + to} {
			if to == "-" {
				start = `{"underlay_backup":`
			}
			for overview, advice := range advices {
				stdout, stderr, code := command(t, peerWithState(t, overview), "backup", flag, to)
				if code != 0 || !strings.HasPrefix(stdout, start) || (start == "") != (stdout == "") ||
					strings.Contains(stdout, "NO content") || !strings.Contains(stderr, "saved NO content") ||
					!strings.Contains(stderr, advice) {
					t.Errorf("backup %s %s: exit code %d, %q, %q", flag, to, code, stdout, stderr)
				}
			}
		}
	}
	if keys := store.List("state/"); len(keys) < 2 || keys[len(keys)-1] != "state/"+latestBackup {
		t.Errorf("the bucket has %v", keys)
	}
}
