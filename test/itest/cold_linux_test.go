package itest

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/underlay/underlay/peer/ipfs/packs"
	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/storetest"
)

// The power cuts of TestPowerCuts, while packs are uploaded and their files deleted all the time.
func TestPowerCutsWithColdPacks(t *testing.T) {
	needDisks(t)
	const clusters, cuts = 2, 20
	seed := testkit.Seed(t)
	for n := range uint64(clusters) {
		t.Run(fmt.Sprint("cluster ", n+1), func(t *testing.T) {
			dir, bucket := t.TempDir(), storetest.Start(t, storetest.AWS())
			disks := makeDisks(t, dir, diskSize)
			c := StartCold(t, ColdPace{Round: 5 * time.Second, PackSize: 512 << 10}, "--dir", dir,
				"--config", settingsFile(t, fmt.Sprintf("storage: {max: %dB, %s}", coldDisk,
					bucketPlace(bucket.URL, storetest.Key, storetest.Secret))))
			withColdPlace(t, c).awaitWell()
			row := faultRow{start: pinsAndFiles, faults: []fault{powerCut(disks)}, rounds: cuts,
				epochs: 1}
			row.play(t, c, seed+n)
			if got := bucket.Used(); got < 3*coldDisk {
				t.Errorf("the bucket has only %d bytes, so few packs were cold", got)
			}
		})
	}
}

// largeFile is content that is never in memory as a whole.
type largeFile struct {
	cid  string
	size int64
	sum  []byte
}

// addLarge adds noise through a peer.
func addLarge(t *testing.T, p *Peer, seed byte, size int64) largeFile {
	t.Helper()
	sum := sha256.New()
	body := io.MultiReader(
		strings.NewReader("--end\r\nContent-Disposition: form-data; name=file; filename=file\r\n\r\n"),
		io.TeeReader(io.LimitReader(rand.NewChaCha8([32]byte{seed}), size), sum),
		strings.NewReader("\r\n--end--\r\n"))
	response, err := http.Post(p.API+"/api/v0/add?cid-version=1&chunker=size-262144",
		"multipart/form-data; boundary=end", body)
	testkit.Must(t, err)
	answer, err := ReadResponse(response)
	testkit.Must(t, err)
	var added struct{ Hash string }
	testkit.Must(t, json.Unmarshal(answer, &added))
	return largeFile{added.Hash, size, sum.Sum(nil)}
}

func (f largeFile) expectAt(t *testing.T, p *Peer) {
	t.Helper()
	response, err := http.Get(p.Gateway + "/ipfs/" + f.cid)
	testkit.Must(t, err)
	defer response.Body.Close()
	sum := sha256.New()
	if n, err := io.Copy(sum, response.Body); err != nil || !bytes.Equal(sum.Sum(nil), f.sum) {
		t.Fatalf("%s through %s: %s, %d of %d bytes, %v", f.cid, p.Name, response.Status, n,
			f.size, err)
	}
}

// Three peers with disks of 1 GiB keep two copies of 10 GiB in MinIO, lose one disk, and read
// everything back. Packs and storage.max have their defaults. It needs 30 GB in TMPDIR.
func TestTenGibibytesOnSmallDisks(t *testing.T) {
	needDisks(t)
	const files = 5
	size := int64(testkit.EnvInt(t, "UNDERLAY_COLD_MIB", 10<<10)) << 20
	dir := t.TempDir()
	disks := makeDisks(t, dir, 1<<30)
	pace := ColdPace{Round: 30 * time.Second, PackSize: packs.MaxPackSize}
	c := withColdPlace(t, StartCold(t, pace, "--dir", dir, "--config", settingsFile(t,
		"cluster: {replication_min: 2, replication_max: 2}\nstorage: {max: 90%, "+
			placeAtMinIO(t)+"}")))
	c.awaitWell()
	began := time.Now()
	step := func(name string) {
		t.Logf("%s: %s\n%s", name, time.Since(began).Round(time.Second),
			c.user.run("", "status").stdout)
		began = time.Now()
	}
	var all []largeFile
	for n := range files {
		all = append(all, addLarge(t, c.Peers[n%3], byte(n), size/files))
		c.Acked(all[n].cid)
	}
	step("added")

	lost := c.Peers[2]
	store := c.storeOf(lost)
	c.Kill(lost)
	d := disks[lost.Name]
	Eventually(t, time.Minute, d.unmount)
	d.command("mkfs.ext4", "-q", "-F", d.image)
	d.mount()
	for n, f := range all {
		f.expectAt(t, c.Peers[n%2])
	}
	step("read without " + lost.Name)

	c.rejoin(lost)
	c.removeOnceIdle(store) // before its successor needs the room
	Eventually(t, 30*time.Minute, func() error { return lost.heldBy(files, 2) })
	step("copied again")

	c.Stop(c.Peers[1])
	for _, f := range all {
		f.expectAt(t, lost)
	}
	step("read through the new disk, without " + c.Peers[1].Name)
}
