package itest

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/multiformats/go-multihash"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/storetest"
)

// slowColdPace has no round during a test, so that only the test finds damage.
func slowColdPace() ColdPace { return ColdPace{Round: 10 * time.Minute, PackSize: 1 << 20} }

// damageContent changes one byte of some content in all packs of a bucket, and returns the number
// of those packs.
func damageContent(b *storetest.Store, content []byte) (packs int) {
	for _, key := range packsOf(b, "") {
		pack, _ := b.Get(key)
		if at := bytes.Index(pack, content[1000:1100]); at >= 0 {
			pack = bytes.Clone(pack)
			pack[at]++
			b.Put(key, pack)
			packs++
		}
	}
	return packs
}

// storingWay stores content of one block, and returns a function that reads it.
type storingWay func(content []byte) (read func() ([]byte, error), err error)

func (c *coldCluster) storingWays(p *Peer) map[string]storingWay {
	raw := func(store func([]byte) error) storingWay {
		return func(content []byte) (func() ([]byte, error), error) {
			id := testkit.RawBlock(multihash.SHA2_256, content).Cid().String()
			return func() ([]byte, error) { return p.Fetch("/ipfs/" + id) }, store(content)
		}
	}
	upload := func(command string, content []byte) error {
		_, err := p.Upload(command, content)
		return err
	}
	var key api.S3Key
	p.postFor(c.t, "/access/s3keys", `{"scopes": ["admin"], "kind": "on-ipfs"}`, &key)
	ctx, client, bucket := c.t.Context(), s3Client(p.S3, key), "objects"
	c.must(client.CreateBucket(ctx, &s3.CreateBucketInput{Bucket: &bucket}))
	return map[string]storingWay{
		"add":       raw(func(b []byte) error { return upload("add?cid-version=1", b) }),
		"REST":      raw(func(b []byte) error { return p.restAdd("cid-version=1&raw-leaves=true", b) }),
		"block put": raw(func(b []byte) error { return upload("block/put?pin=true", b) }),
		"dag import": raw(func(b []byte) error {
			return upload("dag/import", testkit.TextCAR(string(b)))
		}),
		"files write": func(content []byte) (func() ([]byte, error), error) {
			path := fmt.Sprint("/", time.Now().UnixNano())
			return func() ([]byte, error) {
				got, err := p.ReadFile(path)
				return []byte(got), err
			}, p.WriteFile(path, content)
		},
		"S3": func(content []byte) (func() ([]byte, error), error) {
			_, err := client.PutObject(ctx, &s3.PutObjectInput{Bucket: &bucket, Key: new("key"),
				Body: bytes.NewReader(content)})
			return func() ([]byte, error) {
				object, err := client.GetObject(ctx, &s3.GetObjectInput{Bucket: &bucket, Key: new("key")})
				if err != nil {
					return nil, err
				}
				defer object.Body.Close()
				return io.ReadAll(object.Body)
			}, err
		},
	}
}

// After damage in one object and a restart, each API repairs the unknown damage of its content.
func TestColdDamageIsRepairedByEveryUpload(t *testing.T) {
	t.Parallel()
	needFaultMode(t)
	bucket := storetest.Start(t, storetest.AWS())
	c := withColdPlace(t, StartCold(t, slowColdPace(), "--peers", "1", "--config",
		settingsFile(t, fmt.Sprintf("storage: {max: %dB, %s}", coldDisk,
			bucketPlace(bucket.URL, storetest.Key, storetest.Secret)))))
	p := c.Peers[0]
	c.awaitWell()
	ways, contents := c.storingWays(p), make(map[string][]byte)
	for name, store := range ways {
		contents[name] = testkit.RandomBytes(200_000)
		_, err := store(contents[name])
		testkit.Must(t, err)
	}
	first := testkit.RandomBytes(200_000)
	noticed := p.mustAdd(t, first, "cid-version=1")
	p.mustAdd(t, testkit.RandomBytes(coldSize), "")
	for name, content := range contents {
		if damageContent(bucket, content) == 0 {
			t.Fatalf("the content of %s is not in the bucket", name)
		}
	}
	damageContent(bucket, first)
	if p.readsAlone(noticed, first) == nil {
		t.Fatal("the damage does not show")
	}
	c.Stop(p)
	c.RestartReady(p)
	c.awaitSays("blocks on the disks ended .* were damaged, .* .underlay verify --cold")
	for name, store := range ways {
		read, err := store(contents[name])
		testkit.Must(t, err)
		if got, err := read(); err != nil || !bytes.Equal(got, contents[name]) {
			t.Errorf("%s: got %d bytes after the second upload, %v", name, len(got), err)
		}
	}
	p.mustAdd(t, first, "cid-version=1")
	c.user.must("verify", "--cold")
	c.awaitCold(p, "it is no longer suspect", func(v api.ColdVitals) bool { return !v.Suspect })
}

// Both copies of a block count as damaged, and are served again without a command.
func TestColdDamageEndsWithTheWrongAnswers(t *testing.T) {
	t.Parallel()
	needFaultMode(t)
	c := startColdIn(t, slowColdPace(), storetest.Start(t, storetest.AWS()))
	holders := c.Peers[:2]
	cid := c.fill(holders...)
	right := make(map[string][]byte)
	for _, key := range packsOf(c.bucket, "") {
		right[key], _ = c.bucket.Get(key)
	}
	damageContent(c.bucket, c.content[cid])
	if errors.Join(holders[0].readsAlone(cid, c.content[cid]),
		holders[1].readsAlone(cid, c.content[cid])) == nil {
		t.Fatal("the wrong bytes do not show")
	}
	Eventually(t, coldWait, func() error {
		if c.Peers[0].PinnedOn(cid, 2) == nil {
			return errors.New("the damaged copies still count")
		}
		return nil
	})
	for key, pack := range right {
		c.bucket.Put(key, pack)
	}
	c.expectWhole()
}

// Both holders have found damage, but not that of a file which one of them then gets again.
func TestColdDamageOfAnotherHolderIsRepairedByAnUpload(t *testing.T) {
	t.Parallel()
	needFaultMode(t)
	c := startColdIn(t, slowColdPace(), storetest.Start(t, storetest.AWS()))
	holders := c.Peers[:2]
	c.awaitWell()
	first, second := testkit.RandomBytes(600_000), testkit.RandomBytes(600_000)
	noticed, added := c.addOn(first, holders...), c.addOn(second, holders...)
	c.fill(holders...)
	if damageContent(c.bucket, first) < 2 || damageContent(c.bucket, second) < 2 {
		t.Fatal("the files are not in the bucket")
	}
	for _, p := range holders {
		_ = p.readsAlone(noticed, first) // the status shows the result
		c.awaitCold(p, "it is suspect", func(v api.ColdVitals) bool { return v.Suspect })
	}
	holders[0].mustAdd(t, second, "")
	for _, p := range holders {
		testkit.Must(t, p.readsAlone(added, second))
	}
}
