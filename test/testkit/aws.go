package testkit

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"testing"
	"time"
)

// EmulateAWS runs an emulator of AWS on loopback until the test ends, and returns its URL. Without
// moto_server the test is skipped.
func EmulateAWS(t testing.TB) (url string) {
	t.Helper()
	if _, err := exec.LookPath("moto_server"); err != nil {
		t.Skip("moto_server, the emulator of AWS, is not installed: pip install 'moto[server]'")
	}
	port := FreePort(t)
	server := exec.Command("moto_server", "-H", "127.0.0.1", "-p", fmt.Sprint(port))
	server.Env = append(os.Environ(), "no_proxy=*")
	if err := server.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = server.Process.Kill() // fails if it has ended
		_ = server.Wait()
	})
	url = "http://" + loopback(port)
	Eventually(t, 3*time.Minute, "the emulator answers", func() bool {
		res, err := http.Get(url + "/moto-api/data.json")
		if err != nil {
			return false
		}
		res.Body.Close()
		return res.StatusCode == http.StatusOK
	})
	return url
}
