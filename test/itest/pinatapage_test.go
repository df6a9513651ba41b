package itest

import (
	"bytes"
	"image"
	"image/png"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/underlay/underlay/test/browser"
	"github.com/underlay/underlay/test/docs"
	"github.com/underlay/underlay/test/testkit"
)

const pinataPage = "docs/operate/from-pinata.md"

// The commands and the gallery of the page "From Pinata" work, on a gateway that serves only pins
// without a key.
func TestPinataPage(t *testing.T) {
	t.Parallel()
	testkit.Program(t, "curl", "curl")
	s := newSite(t, 1)
	s.configure("api", "admin_token", adminToken)
	s.configure("gateway", "without_key", "pins")
	s.use(adminToken)
	s.found(1)

	p, home := s.Peers[0], testkit.RealTempDir(t)
	env := []string{"HOME=" + home, "UNDERLAY_API=" + p.API, "UNDERLAY_TOKEN=" + adminToken,
		"PATH=" + filepath.Dir(Underlay(t)) + ":" + os.Getenv("PATH")}
	local := strings.NewReplacer("http://10.0.0.1:9095", p.API, "http://10.0.0.2:8080", p.Gateway)
	for _, step := range docs.ReadPage(t, pinataPage).Steps() {
		step.Block = local.Replace(step.Block)
		followStep(t, home, env, step)
	}
	followStep(t, home, env, docs.Step{Block: "curl -sSI " + p.Gateway + "/ipfs/$CID",
		Output: "Forbidden"}) // the page's last request has needed its key

	t.Run("browser", func(t *testing.T) {
		tab := browser.Open(t)
		tab.Goto(startGallery(t, home, env, local), 800, "light")
		useGallery(t, tab, p)
	})
}

// startGallery runs the server and the page of the manual until the test ends, and returns the
// page's URL. dir has the variables of the manual's commands.
func startGallery(t *testing.T, dir string, env []string, local *strings.Replacer) string {
	testkit.Program(t, "node", "nodejs")
	port := strconv.Itoa(testkit.FreePort(t))
	testkit.WriteTree(t, dir, map[string]string{
		"server.mjs": strings.Replace(codeOf(t, "js"), "listen(3000,", "listen("+port+",", 1),
		"index.html": local.Replace(codeOf(t, "html")),
	})
	server := exec.CommandContext(t.Context(), "bash", "-c",
		"source ./variables; exec "+docs.ReadPage(t, pinataPage).Take("node server.mjs"))
	server.Dir, server.Env = dir, env
	server.Stdout, server.Stderr = t.Output(), t.Output()
	testkit.Must(t, server.Start())
	t.Cleanup(func() { _ = server.Wait() }) // the end of the test has killed it
	testkit.Await(t, "the server listens", func() bool {
		conn, err := net.Dial("tcp", "127.0.0.1:"+port)
		return err == nil && conn.Close() == nil
	})
	return "http://127.0.0.1:" + port + "/"
}

// useGallery uploads a disguised page, which is refused, and then a picture, which the page shows.
func useGallery(t *testing.T, tab *browser.Tab, p *Peer) {
	upload := func(name string, content []byte) (message string) {
		const output = "document.querySelector('output').value"
		browser.Evaluate[string](tab, output+" = ''")
		tab.ChooseFiles("input", testkit.TempFile(t, name, content))
		testkit.Await(t, "the upload of "+name+" ends", func() bool {
			message = browser.Evaluate[string](tab, output)
			return message != ""
		})
		return message
	}
	testkit.Await(t, "the page lists the pictures", func() bool {
		return tab.StatusOf("/pictures") == http.StatusOK
	})
	// The browser's own message for a response that the page may not read names no type.
	message := upload("page.png", []byte("<!DOCTYPE html><script>alert(1)</script>"))
	if !strings.HasPrefix(message, "Failed: ") || !strings.Contains(message, "text/html") {
		t.Errorf("a disguised page: %q", message)
	}

	var picture bytes.Buffer
	testkit.Must(t, png.Encode(&picture, image.NewGray(image.Rect(0, 0, 7, 5))))
	message = upload("cat.png", picture.Bytes())
	cid, uploaded := strings.CutPrefix(message, "Uploaded as ")
	if !uploaded {
		t.Fatalf("a picture: %q", message)
	}
	if got, err := p.Fetch("/ipfs/" + cid); !bytes.Equal(got, picture.Bytes()) {
		t.Errorf("the uploaded file %q without a key: %q, %v", cid, got, err)
	}
	testkit.Await(t, "the page shows only the picture", func() bool {
		return browser.Evaluate[string](tab,
			"[...document.images].map(i => i.alt + ' ' + i.naturalWidth).join()") == "cat.png 7"
	})
	tab.ExpectNoScriptErrors()
}

// codeOf returns the only block of the page in a language.
func codeOf(t *testing.T, language string) string {
	text := testkit.ReadFile(t, filepath.Join(root(), pinataPage))
	blocks := regexp.MustCompile("(?ms)^```"+language+"\n(.*?)^```$").FindAllSubmatch(text, -1)
	if len(blocks) != 1 {
		t.Fatalf("%s has %d blocks of %s, want 1", pinataPage, len(blocks), language)
	}
	return string(blocks[0][1])
}
