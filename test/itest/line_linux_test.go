package itest

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/client"
	"github.com/underlay/underlay/test/testkit"
)

const homeLineBits = 8_000_000 // a second

// lineRow is a transfer of a real client. Its scripts run behind the line, in a directory with the
// folder "files". The folder has an empty file too.
type lineRow struct {
	name        string
	files, size int
	needs       string // a program
	download    bool   // the peer has the folder as $CID
	addFlags    string // for that folder
	prepare     string
	transfer    string
	unmeasured  bool // the client's processor is slower than the line
	rate        int  // the peer's traffic.rate; 0: none
}

func lineRows() []lineRow {
	const (
		helia = `[ "$(node "$HELIA/fetch.mjs" /ip4/$HOST/tcp/%s/p2p/$NODE $CID)" = $BYTES ]`
		kubo  = `$KUBO init -p test; $KUBO config --json Internal.Bitswap.BroadcastControl.Enable false
			$KUBO daemon --routing none >log 2>&1 &
			until grep -q "is ready" log; do sleep 0.1; done
			$KUBO swarm connect /ip4/$HOST/tcp/4001/p2p/$NODE`
	)
	return []lineRow{
		{name: "four times the AWS CLI", files: 4, size: 80 << 20, needs: "aws",
			prepare:  "aws s3 mb s3://line",
			transfer: "ls files/* | xargs -P 5 -I FILE aws s3 cp --no-progress FILE s3://line/"},
		{name: "rclone", files: 64, size: 5 << 20, needs: "rclone",
			transfer: "rclone copy --transfers 64 files :s3:line"},
		{name: "40 times ipfs add", files: 40, size: 2 << 20,
			transfer: "ls files/* | xargs -P 41 -n 1 $KUBO --api /ip4/$HOST/tcp/5001 " +
				"--api-auth bearer:" + adminToken + " add -Q"},
		{name: "restic", files: 10, size: 10 << 20, needs: "restic", prepare: "restic init",
			transfer: "restic backup files"},
		{name: "Helia over TCP", files: 1, size: 60 << 20, needs: "node", download: true,
			transfer: fmt.Sprintf(helia, "4001")},
		{name: "Helia over WebSocket", files: 1, size: 60 << 20, needs: "node", download: true,
			transfer: fmt.Sprintf(helia, "4002/ws")},
		{name: "Helia with many files", files: 2500, size: 8 << 10, needs: "node", download: true,
			transfer: fmt.Sprintf(helia, "4001"), unmeasured: true},
		{name: "Helia at the line's rate", files: 1, size: 30 << 20, needs: "node", download: true,
			transfer: fmt.Sprintf(helia, "4001"), rate: homeLineBits / 8},
		// Each block takes longer than Helia waits for a message.
		{name: "Helia at a low rate", files: 1, size: 4 << 20, needs: "node", download: true,
			transfer: fmt.Sprintf(helia, "4001"), rate: 80_000, addFlags: "--chunker size-1048576"},
		{name: "kubo at a low rate", files: 1, size: 1 << 20, download: true, prepare: kubo,
			transfer: "$KUBO pin add $CID", rate: 7000},
		{name: "kubo", files: 1, size: 30 << 20, download: true, prepare: kubo,
			transfer: "$KUBO pin add $CID"},
	}
}

// Each client finishes, and uses four fifths of a home line, or of the peer's rate. The peer has
// the upload budget of a t3.medium.
func TestClientsOnAHomeLine(t *testing.T) {
	if !testkit.FaultMode() {
		t.Skip("takes minutes: run make fault-lines")
	}
	for _, row := range lineRows() {
		t.Run(row.name, func(t *testing.T) { t.Parallel(); row.play(t) })
	}
}

func (row lineRow) play(t *testing.T) {
	files := map[string][]byte{"files/empty": {}}
	for i := range row.files {
		files[fmt.Sprint("files/", i)] = testkit.RandomBytes(row.size)
	}
	r := newLineRig(t, testkit.TempTree(t, files))
	r.env = append(r.env, fmt.Sprint("BYTES=", row.files*row.size))
	if row.rate > 0 {
		r.peer.limitTraffic(t, "rate", fmt.Sprint(row.rate))
	}
	if row.needs != "" {
		testkit.Program(t, row.needs, row.needs)
	}
	if row.needs == "node" {
		helia := testkit.NPMInstall(t, "testdata/helia", "fetch.mjs")
		r.env = append(r.env, "HELIA="+helia)
	}
	if row.download {
		r.env = append(r.env, "CID="+r.run(r.server, "$KUBO --api /ip4/127.0.0.1/tcp/5001 "+
			"--api-auth bearer:"+adminToken+" add -Qr --cid-version 1 "+row.addFlags+" files"))
	}
	millis, err := strconv.Atoi(r.run(r.home, fmt.Sprintf(
		"%s\nbegan=$(date +%%s%%3N)\n%s\necho $(($(date +%%s%%3N) - began))", row.prepare, row.transfer)))
	testkit.Must(t, err)
	percent := 100 * 8 * row.files * row.size / (cmp.Or(8*row.rate, homeLineBits) / 1000 * millis)
	t.Logf("%d %% of the line, in %d s", percent, millis/1000)
	if percent < 80 && !row.unmeasured {
		t.Error("want at least 80 %")
	}
	if strings.Contains(r.peer.log(t), "refused or ended") {
		t.Error("the client had to repeat uploads")
	}
}

// lineRig is a peer, and a host for its clients behind a slow line.
type lineRig struct {
	t            *testing.T
	peer         *Peer
	server, home *netHost
	dir          string
	env          []string
}

func newLineRig(t *testing.T, dir string) *lineRig {
	c := prepareOn(t, 1, uplink{})
	r := &lineRig{t: t, dir: dir, server: c.net.hosts[0], home: c.net.addHost(uplink{line: lineQuality{
		roundTrip: 30 * time.Millisecond, bitsPerSecond: homeLineBits, queue: 300 * time.Millisecond}})}
	p := c.Peers[0]
	r.peer = p
	p.API = localURL(5001)
	// Only a public peer admits outside nodes. The namespaces have no route out.
	p.flags = []string{"--public-network=true",
		"--api-listen=0.0.0.0:5001", "--s3-listen=0.0.0.0:9000", "--s3-buckets=private",
		"--api-upload-mib=710", "--storage-max=2GB", "--ipfs",
		`Addresses.Swarm=["/ip4/0.0.0.0/tcp/4001","/ip4/0.0.0.0/tcp/4002/ws"]`}
	changeSettings(t, p, func(s map[string]any) { set(s, "api", "admin_token", adminToken) })
	c.As(adminToken)
	c.start()
	var key api.S3Key
	p.postFor(t, p.REST+string(client.S3Keys), `{"kind": "on-ipfs"}`, &key)
	var id struct{ IPFS struct{ ID string } }
	c.must(nil, p.get("/id", &id))
	s3 := "http://" + r.server.ip4() + ":9000"
	r.env = []string{"PATH=" + os.Getenv("PATH"), "HOME=" + dir, "HOST=" + r.server.ip4(),
		"NODE=" + id.IPFS.ID, "KUBO=" + Kubo(t), "IPFS_TELEMETRY=off",
		"AWS_ACCESS_KEY_ID=" + key.ID, "AWS_SECRET_ACCESS_KEY=" + key.Secret, "AWS_ENDPOINT_URL=" + s3,
		"AWS_DEFAULT_REGION=" + key.Region, "AWS_EC2_METADATA_DISABLED=true",
		"AWS_RETRY_MODE=standard", // the default of version 2, with three attempts
		"RCLONE_S3_PROVIDER=Other", "RCLONE_S3_ENV_AUTH=true", "RCLONE_S3_ENDPOINT=" + s3,
		"RESTIC_PASSWORD=password", "RESTIC_REPOSITORY=s3:" + s3 + "/line"}
	return r
}

// run returns the last line of a script's output. All processes of the script end with it.
func (r *lineRig) run(on *netHost, script string) string {
	r.t.Helper()
	ctx, cancel := context.WithTimeout(r.t.Context(), 8*time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, "nsenter", "--net="+string(on.inside), "unshare", "--pid",
		"--kill-child", "--mount-proc", "sh", "-ec", script)
	cmd.Dir, cmd.Env = r.dir, r.env
	out, err := cmd.CombinedOutput()
	if err != nil {
		r.t.Fatalf("%s: %v\n%s", script, err, out[max(0, len(out)-2000):])
	}
	text := strings.TrimSpace(string(out))
	return text[strings.LastIndex(text, "\n")+1:]
}
