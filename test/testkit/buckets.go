package testkit

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/service/s3"
)

// S3Server is a running server of S3, with a key that may create buckets in us-east-1.
type S3Server struct{ Endpoint, Key, Secret string }

// CreateBucket creates a bucket. It waits until the server stores an object there.
func (s S3Server) CreateBucket(t testing.TB, name string) {
	t.Helper()
	client := s3.New(s3.Options{BaseEndpoint: &s.Endpoint, UsePathStyle: true, Region: "us-east-1",
		Credentials: credentials.NewStaticCredentialsProvider(s.Key, s.Secret, "")})
	Eventually(t, 2*time.Minute, "the bucket takes an object", func() bool {
		// It fails if an earlier attempt has created the bucket.
		_, _ = client.CreateBucket(t.Context(), &s3.CreateBucketInput{Bucket: &name})
		_, err := client.PutObject(t.Context(),
			&s3.PutObjectInput{Bucket: &name, Key: new("first"), Body: strings.NewReader("object")})
		return err == nil
	})
}

// runServer runs a program of conda-forge until the test ends, or skips the test without it.
func runServer(t testing.TB, program, condaPackage string, args ...string) {
	t.Helper()
	if _, err := exec.LookPath(program); err != nil {
		t.Skipf("needs the program %s (conda-forge: %s)", program, condaPackage)
	}
	server := exec.CommandContext(t.Context(), program, args...)
	server.Dir = t.TempDir()
	server.Env = []string{"HOME=" + server.Dir, "PATH=" + os.Getenv("PATH")}
	Must(t, server.Start())
	t.Cleanup(func() { _ = server.Wait() }) // it was killed
}

// StartGarage runs one node of Garage on loopback until the test ends.
func StartGarage(t testing.TB) S3Server {
	t.Helper()
	dir, address := t.TempDir(), FreeAddr(t)
	s := S3Server{"http://" + address, "GK" + strings.Repeat("ab", 12), strings.Repeat("cd", 32)}
	config := filepath.Join(dir, "garage.toml")
	WriteFile(t, config, fmt.Sprintf(`metadata_dir = "%s/meta"
data_dir = "%[1]s/data"
replication_factor = 1
rpc_bind_addr = "%[2]s"
rpc_public_addr = "%[2]s"
rpc_secret = "%s"
[s3_api]
s3_region = "us-east-1"
api_bind_addr = "%s"
`, dir, FreeAddr(t), strings.Repeat("ef", 32), address))
	runServer(t, "garage", "garage", "--config", config, "server")
	garage := func(command string) (out []byte) {
		Eventually(t, time.Minute, "garage "+command, func() bool {
			var err error
			out, err = exec.Command("garage",
				append([]string{"--config", config}, strings.Fields(command)...)...).Output()
			return err == nil
		})
		return out
	}
	node, _, _ := strings.Cut(string(garage("node id --quiet")), "@")
	garage("layout assign --zone one --capacity 100G " + node)
	garage("layout apply --version 1")
	garage("key import --yes " + s.Key + " " + s.Secret)
	garage("key allow --create-bucket " + s.Key)
	return s
}

// StartSeaweedFS runs all parts of SeaweedFS in one process on loopback until the test ends.
func StartSeaweedFS(t testing.TB) S3Server {
	t.Helper()
	port := FreePort(t)
	s := S3Server{fmt.Sprint("http://127.0.0.1:", port), "key-of-seaweed", "secret-of-seaweed"}
	keys := TempFile(t, "keys.json", fmt.Sprintf(`{"identities": [{"name": "test", "actions": ["Admin"],
		"credentials": [{"accessKey": %q, "secretKey": %q}]}]}`, s.Key, s.Secret))
	args := []string{"server", "-dir=" + t.TempDir(), "-ip=127.0.0.1", "-ip.bind=127.0.0.1", "-s3",
		"-s3.config=" + keys, fmt.Sprint("-s3.port=", port), "-s3.port.iceberg=0", "-volume.max=100",
		"-master.telemetry=false", "-master.volumeSizeLimitMB=256"}
	for name := range strings.FieldsSeq("master.port master.port.grpc volume.port volume.port.grpc " +
		"filer.port filer.port.grpc s3.port.grpc") {
		args = append(args, fmt.Sprintf("-%s=%d", name, FreePort(t)))
	}
	runServer(t, "weed", "seaweedfs", args...)
	return s
}
