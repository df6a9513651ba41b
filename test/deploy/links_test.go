package deploy

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"mime/multipart"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/underlay/underlay/config"
	"github.com/underlay/underlay/feature/accounts"
	"github.com/underlay/underlay/test/itest"
)

// withLinks evaluates the template with the options whose bits are set.
func withLinks(t *testing.T, tmpl template, bits int) evaluation {
	params := map[string]string{"GatewayBalancer.DNSName": "prod-Gatew-1.elb.example",
		"ClusterBalancer.DNSName": "internal-prod-Clust-1.elb.example"}
	for i, option := range [][2]string{{"CertificateArn", "arn:gateway"},
		{"GatewayName", "ipfs.example.org"}, {"ApiCertificateArn", "arn:api"},
		{"ApiName", "api.example.org"}, {"HostedZoneId", "Z1"}} {
		if bits>>i&1 == 1 {
			params[option[0]] = option[1]
		}
	}
	return evaluate(t, tmpl, params)
}

// target returns the target group to which the stack forwards a URL, or nil.
func (e evaluation) target(link any) any {
	u, err := url.Parse(strings.ToLower(fmt.Sprint(link)))
	if err != nil {
		return nil
	}
	balancer := ""
	for name, own := range map[string]string{"GatewayBalancer": e.params["GatewayName"],
		"ClusterBalancer": e.params["ApiName"]} {
		// A certificate covers only the operator's name.
		if u.Hostname() == strings.ToLower(cmp.Or(own, e.params[name+".DNSName"])) {
			balancer = "<" + name + ">"
		}
	}
	port := cmp.Or(u.Port(), map[string]string{"http": "80", "https": "443"}[u.Scheme])
	for _, r := range e.resources() {
		if at(r, "LoadBalancerArn") == balancer && equal(at(r, "Port"), port) &&
			at(r, "Protocol") == strings.ToUpper(u.Scheme) {
			return at(r, "DefaultActions", 0, "TargetGroupArn")
		}
	}
	return nil
}

// For each combination of names and certificates, the outputs and the peers' links lead to a
// listener that forwards them.
func TestLinksMatchListeners(t *testing.T) {
	tmpl := readTemplate(t, "cluster.yaml")
	booted := make(map[any]config.Config) // by the stack's links
	for bits := range 1 << 5 {
		e := withLinks(t, tmpl, bits)
		if !e.accepted() {
			continue
		}
		links := at(e.resources()["Links"], "Value")
		conf, known := booted[links]
		if !known {
			m := machineOf(t, e)
			m.mustBoot()
			conf = m.settings()
			booted[links] = conf
		}
		for _, c := range [][2]any{
			{e.output("GatewayUrl"), "<GatewayTargets>"}, {conf.Gateway.PublicURL, "<GatewayTargets>"},
			{e.output("RpcUrl"), "<ClusterTargets>"}, {e.output("RestUrl"), "<ClusterTargets>"},
			{e.output("S3Url"), "<S3Targets>"}, {conf.S3.PublicURL, "<S3Targets>"},
		} {
			if got := e.target(c[0]); got != c[1] {
				t.Errorf("options %05b: %q leads to %v, want %v", bits, c[0], got, c[1])
			}
		}
		name := at(e.resources()["Links"], "Name")
		genesis, isLinks := strings.CutSuffix(fmt.Sprint(name), "-links")
		if !isLinks || !strings.Contains(e.userData(), "GENESIS='"+genesis+"'\n") {
			t.Fatalf("got the links in %v, where the script does not look", name)
		}
	}
}

// A peer with the stack's settings prints links to the stack's listeners, wherever it prints one.
func TestPeerPrintsTheLinks(t *testing.T) {
	tmpl := readTemplate(t, "cluster.yaml")
	provider := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		fmt.Fprintf(w, `{"issuer":"http://%s","authorization_endpoint":"http://%[1]s/auth"}`, r.Host)
	}))
	defer provider.Close()
	for name, bits := range map[string]int{"nothing": 0, "names alone": 0b01110, "all": 0b11111} {
		t.Run(name, func(t *testing.T) {
			e := withLinks(t, tmpl, bits)
			m := machineOf(t, e)
			m.mustBoot()
			conf := m.settings()
			rest, _ := url.Parse(strings.ToLower(fmt.Sprint(e.output("RestUrl"))))
			p := startPeer(t, fmt.Sprintf("gateway.public_url: %s\ns3.public_url: %s\napi.hosts: [%s]\n"+
				"access.oidc: {issuer: %q, client_id: c, client_secret_file: %s, groups: {staff: read}}",
				conf.Gateway.PublicURL, conf.S3.PublicURL, rest.Hostname(), provider.URL,
				conf.Cluster.SecretFile))
			gateway := strings.ToLower(fmt.Sprint(e.output("GatewayUrl")))
			printed := func(what, got, want string) {
				if !strings.Contains(got, want) {
					t.Errorf("%s: got %s, want %s in it", what, got, want)
				}
			}
			printed("publish", mustCommand(t, p, "publish", "--name=list", filepath.Join(m.dir, "links")),
				gateway+"/ipns/")
			printed("add", mustCommand(t, p, "add", filepath.Join(m.dir, "links")), gateway+"/ipfs/")
			printed("upload-link", mustCommand(t, p, "upload-link"), gateway+"/_underlay/upload?")
			printed("the console", throughBalancer(t, p, rest, "/ui/names/list", ""), gateway+"/ipns/")
			for who, path := range map[string]string{"link": "/_underlay/share/", "cid": "/ipfs/"} {
				printed("an upload for "+who, throughBalancer(t, p, rest, "/ui/upload", who), gateway+path)
			}
			printed("the sign-in", throughBalancer(t, p, rest, accounts.SignInPath+"/provider", ""),
				"redirect_uri="+url.QueryEscape(rest.String()+accounts.ReturnPath))
			printed("s3 key create", mustCommand(t, p, "s3", "key", "create", "app"),
				"AWS_ENDPOINT_URL_S3="+strings.ToLower(fmt.Sprint(e.output("S3Url"))))
		})
	}
}

// throughBalancer gets a page as the private balancer does, or uploads a file if there is an
// audience. It returns the redirect and the body.
func throughBalancer(t *testing.T, p *itest.Peer, balancer *url.URL, path, audience string) string {
	t.Helper()
	method, upload := http.MethodGet, new(bytes.Buffer)
	form := multipart.NewWriter(upload)
	if audience != "" {
		method = http.MethodPost
		_ = form.WriteField("who", audience) // a buffer never fails
		file, _ := form.CreateFormFile("file", "note.txt")
		fmt.Fprint(file, "a note")
		_ = form.Close()
	}
	req, err := http.NewRequestWithContext(t.Context(), method, p.API+path, upload)
	if err != nil {
		t.Fatal(err)
	}
	req.Header.Set("Content-Type", form.FormDataContentType())
	req.Header.Set("Origin", balancer.String())
	req.Host = balancer.Host
	req.Header.Set("X-Forwarded-Proto", balancer.Scheme)
	res, err := http.DefaultTransport.RoundTrip(req)
	if err != nil {
		t.Fatal(err)
	}
	defer res.Body.Close()
	body, _ := io.ReadAll(res.Body) // a part fails the comparison
	return res.Header.Get("Location") + "\n" + string(body)
}

// startPeer runs a cluster of one peer with these settings.
func startPeer(t *testing.T, settings string) *itest.Peer {
	t.Helper()
	file := filepath.Join(t.TempDir(), "peer.yaml")
	err := os.WriteFile(file, []byte("storage.max: "+itest.StorageMax+"\n"+settings), 0o600)
	if err != nil {
		t.Fatal(err)
	}
	return itest.Start(t, "--peers", "1", "--config", file).Peers[0]
}

// command runs the command line against a peer, without AWS variables.
func command(t *testing.T, p *itest.Peer, args ...string) (string, error) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), itest.Underlay(t), append(args, "--api", p.API)...)
	cmd.Env = []string{"HOME=" + t.TempDir()}
	out, err := cmd.CombinedOutput()
	return string(out), err
}

func mustCommand(t *testing.T, p *itest.Peer, args ...string) string {
	t.Helper()
	out, err := command(t, p, args...)
	if err != nil {
		t.Fatalf("underlay %v: %v\n%s", args, err, out)
	}
	return out
}
