package testkit

import (
	"net/http"
	"os/exec"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
)

// MinIO is a running MinIO server, with the key of its root user.
type MinIO struct{ Endpoint, Key, Secret string }

// StartMinIO runs MinIO on loopback until the test ends. Without the program the test is skipped.
func StartMinIO(t testing.TB) MinIO {
	t.Helper()
	return StartMinIOAt(t, FreeAddr(t))
}

// StartMinIOAt is StartMinIO for a given host:port.
func StartMinIOAt(t testing.TB, address string) MinIO {
	t.Helper()
	if _, err := exec.LookPath("minio"); err != nil {
		t.Skip("needs MinIO's program minio (conda-forge: minio-server)")
	}
	m := MinIO{"http://" + address, "root-of-minio", "secret-of-minio"}
	server := exec.CommandContext(t.Context(), "minio", "server", "--quiet", "--address", address,
		t.TempDir())
	server.Env = []string{"HOME=" + t.TempDir(), "MINIO_ROOT_USER=" + m.Key,
		"MINIO_ROOT_PASSWORD=" + m.Secret, "MINIO_UPDATE=off", "MINIO_BROWSER=off"}
	if err := server.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = server.Wait() }) // it was killed
	Eventually(t, time.Minute, "MinIO is ready", func() bool {
		response, err := http.Get(m.Endpoint + "/minio/health/cluster")
		if err != nil {
			return false
		}
		response.Body.Close()
		return response.StatusCode == http.StatusOK
	})
	return m
}

// CreateLockedBucket creates a bucket with Object Lock, which retains new objects for a day.
func (m MinIO) CreateLockedBucket(t testing.TB, name string) {
	t.Helper()
	client := s3.New(s3.Options{BaseEndpoint: &m.Endpoint, UsePathStyle: true, Region: "us-east-1",
		Credentials: credentials.NewStaticCredentialsProvider(m.Key, m.Secret, "")})
	_, err := client.CreateBucket(t.Context(),
		&s3.CreateBucketInput{Bucket: &name, ObjectLockEnabledForBucket: aws.Bool(true)})
	if err != nil {
		t.Fatal(err)
	}
	day := types.DefaultRetention{Mode: types.ObjectLockRetentionModeCompliance, Days: aws.Int32(1)}
	_, err = client.PutObjectLockConfiguration(t.Context(), &s3.PutObjectLockConfigurationInput{
		Bucket: &name, ObjectLockConfiguration: &types.ObjectLockConfiguration{
			ObjectLockEnabled: types.ObjectLockEnabledEnabled,
			Rule:              &types.ObjectLockRule{DefaultRetention: &day}}})
	if err != nil {
		t.Fatal(err)
	}
}
