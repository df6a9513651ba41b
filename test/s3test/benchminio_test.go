package s3test

import (
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/underlay/underlay/test/itest"
)

// minioHost is the address of the MinIO servers, which refuse to form a cluster on 127.0.0.1.
const minioHost = "10.99.0.1"

// prepareNamespace gives an empty network namespace its addresses.
func prepareNamespace(b *testing.B) {
	if os.Geteuid() != 0 || len(must(net.Interfaces())(b)) != 1 {
		b.Skip("adds a network address: run make bench-s3, or use `unshare --net --map-root-user`")
	}
	must(run(b, nil, "ip", "link", "set", "lo", "up"))(b)
	must(run(b, nil, "ip", "address", "replace", minioHost+"/32", "dev", "lo"))(b)
}

// startMinIO starts a cluster of three servers with a drive each. It syncs its writes, and stores
// an object as two shards of data and one of parity.
func startMinIO(b *testing.B) *server {
	if _, err := exec.LookPath("minio"); err != nil {
		b.Fatalf("%v; install it, for example as minio-server from conda-forge", err)
	}
	s, base, dir := newServer(b, rootKey, rootSecret), itest.FreePorts(b), b.TempDir()
	var addresses, drives []string
	for i := range 3 {
		address := fmt.Sprint(minioHost, ":", base+i)
		addresses = append(addresses, address)
		drives = append(drives, "http://"+address+filepath.Join(dir, fmt.Sprint("drive", i)))
		s.urls = append(s.urls, "http://"+address)
	}
	env := []string{"HOME=" + dir, "MINIO_ROOT_USER=" + rootKey,
		"MINIO_ROOT_PASSWORD=" + rootSecret, "MINIO_UPDATE=off", "MINIO_BROWSER=off",
		"MINIO_ROOTDRIVE_THRESHOLD_SIZE=1KiB"} // allows drives on the root file system
	for _, address := range addresses {
		args := append([]string{"server", "--quiet", "--address", address}, drives...)
		s.start(b, env, "minio", args...)
	}
	for _, url := range s.urls {
		itest.Eventually(b, time.Minute, func() error { return seesAllDrives(s.client, url) })
	}
	return s
}

// seesAllDrives asks a server whether it could be stopped, which needs the other two.
func seesAllDrives(client *http.Client, url string) error {
	response, err := client.Get(url + "/minio/health/cluster?maintenance=true")
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("MinIO at %s is not ready: %s", url, response.Status)
	}
	return nil
}
