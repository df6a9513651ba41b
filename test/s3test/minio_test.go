package s3test

import (
	"fmt"
	"net/http"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/test/apidiff"
	"github.com/underlay/underlay/test/itest"
	"github.com/underlay/underlay/test/testkit"
)

// programOfMinIO returns the path of minio or mc, or skips the test. Other programs are named mc.
func programOfMinIO(t *testing.T, name string) string {
	t.Helper()
	path, err := exec.LookPath(name)
	if err == nil {
		if version, _ := run(t, nil, path, "--version"); strings.Contains(version, "MinIO") {
			return path
		}
	}
	t.Skipf("needs MinIO's program %s (conda-forge: minio-server and minio-client)", name)
	return ""
}

// startModel starts one MinIO server with its default settings.
func startModel(t *testing.T, program string) target {
	dir, address := t.TempDir(), testkit.FreeAddr(t)
	model := target{"MinIO", "http://" + address, api.S3Key{Secret: rootSecret}}
	model.key.ID = rootKey
	cmd := exec.CommandContext(t.Context(), program, "server", "--quiet", "--address", address,
		t.TempDir())
	cmd.Env = []string{"HOME=" + dir, "MINIO_ROOT_USER=" + rootKey,
		"MINIO_ROOT_PASSWORD=" + rootSecret, "MINIO_UPDATE=off", "MINIO_BROWSER=off"}
	testkit.Must(t, cmd.Start())
	t.Cleanup(func() { _ = cmd.Wait() }) // it was killed
	itest.Eventually(t, time.Minute, func() error {
		response, err := http.Get(model.url + "/minio/health/cluster")
		if err != nil {
			return err
		}
		defer response.Body.Close()
		if response.StatusCode != http.StatusOK {
			return fmt.Errorf("MinIO's health is %s", response.Status)
		}
		return nil
	})
	return model
}

// TestMinIO sends the same requests to MinIO and to both kinds of bucket, and runs MinIO's client.
func TestMinIO(t *testing.T) {
	model := startModel(t, programOfMinIO(t, "minio"))
	c := start(t, `s3: {cors_origins: ["*"], buckets: ""}`) // the origins are MinIO's default
	ours := []target{{onIPFS, c.url, c.newUser(t, "--on-ipfs").key},
		{private, c.url, c.newUser(t, "--private").key}}
	for name, requests := range comparedCases() {
		t.Run(name, func(t *testing.T) {
			var labels []string
			for _, r := range requests {
				labels = append(labels, r.label())
			}
			want := model.play(t, name, requests)
			var found []apidiff.Mismatch
			for _, side := range ours {
				found = append(found, apidiff.Compare(side.name, name, labels, want,
					side.play(t, name, requests))...)
			}
			apidiff.Report(t, differencesFromMinIO(), name, found)
		})
	}
	t.Run("mc", func(t *testing.T) { useMC(t, ours[1]) })
	t.Run("manual", func(t *testing.T) { followManual(t, c, model) })
}
