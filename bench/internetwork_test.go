package bench

import (
	"archive/zip"
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"

	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/test/testkit"
)

func pinByRPC(t *trial) {
	t.timed(func() {
		t.command(t.fetcher, 0, "pin/add?arg="+t.root)
		if len(t.fetcher.hosts) > 1 {
			t.awaitHolders(t.root)
		}
	})
	checkStored(t)
}

func pinByREST(t *trial) {
	t.timed(func() {
		testkit.Must(t.b, t.fetcher.pin(0, t.root))
		t.awaitHolders(t.root)
	})
	checkStored(t)
}

// checkStored checks that every host of the fetcher stores all blocks below the root.
func checkStored(t *trial) {
	want := listHashes(t, t.source, 0, "refs?recursive=true&arg="+t.root)
	for i := range t.fetcher.hosts {
		command := "refs/local"
		if len(t.fetcher.hosts) > 1 {
			command += fmt.Sprint("?peer=peer", i+1) // or it lists the whole cluster
		}
		stored := listHashes(t, t.fetcher, i, command)
		for hash := range want {
			if !stored[hash] {
				t.b.Fatalf("host %d is missing the block %s", i, hash)
			}
		}
	}
}

// listHashes returns the multihashes that a refs command lists.
func listHashes(t *trial, s *side, host int, command string) map[string]bool {
	hashes := make(map[string]bool)
	for line := range bytes.Lines(t.command(s, host, command)) {
		var entry struct{ Ref string }
		testkit.Must(t.b, json.Unmarshal(line, &entry))
		c, err := cid.Decode(entry.Ref)
		testkit.Must(t.b, err)
		hashes[c.Hash().B58String()] = true
	}
	return hashes
}

// readBurst requests all files of a flat folder by their own CIDs.
func readBurst(t *trial) {
	var listing struct {
		Objects [1]struct{ Links []struct{ Name, Hash string } }
	}
	body := t.command(t.source, 0, "ls?resolve-type=false&size=false&arg="+t.root)
	testkit.Must(t.b, json.Unmarshal(body, &listing))
	var cids []string
	want := make(map[string][]byte)
	for _, link := range listing.Objects[0].Links {
		cids, want[link.Hash] = append(cids, link.Hash), t.content.files[link.Name]
	}
	t.timed(func() {
		load(t.b, t.fetcher, 128, cids, func(_ int, file string) error {
			got, err := t.fetcher.request(http.MethodGet, t.fetcher.hosts[0].gateway+"/ipfs/"+file)
			if err == nil && !bytes.Equal(got, want[file]) {
				err = fmt.Errorf("read %s: %w", file, errWrongBytes)
			}
			return err
		})
	})
}

// readCARRange requests the second quarter of a file.
func readCARRange(t *trial) {
	quarter := t.content.size / 4
	t.needed = quarter
	query := fmt.Sprintf("?format=car&dag-scope=entity&entity-bytes=%d:%d", quarter, 2*quarter-1)
	gatewayRead(query, sameAsSource)(t)
}

// responseCheck ends the trial if a response is wrong. request repeats the request on a side.
type responseCheck func(t *trial, got []byte, request func(*side) []byte)

// gatewayRead returns the work of one request to the gateway. suffix follows the root in the URL.
func gatewayRead(suffix string, check responseCheck) func(*trial) {
	return func(t *trial) {
		timeRead(t, check, func(s *side) []byte {
			return t.body(s.client.Get(s.hosts[0].gateway + "/ipfs/" + t.root + suffix))
		})
	}
}

// rpcRead returns the work of one command. prefix precedes the root's parameter in the URL.
func rpcRead(prefix string, check responseCheck) func(*trial) {
	return func(t *trial) {
		timeRead(t, check, func(s *side) []byte { return t.command(s, 0, prefix+"arg="+t.root) })
	}
}

func timeRead(t *trial, check responseCheck, request func(*side) []byte) {
	var got []byte
	t.timed(func() { got = request(t.fetcher) })
	check(t, got, request)
}

func sameAsSource(t *trial, got []byte, request func(*side) []byte) {
	if want := request(t.source); !bytes.Equal(got, want) {
		t.b.Fatalf("the response of %d bytes differs from the source's of %d", len(got), len(want))
	}
}

func checkListing(t *trial, got []byte, _ func(*side) []byte) {
	t.needed = int64(len(t.content.files)) * sha256.Size // only the links
	for name := range t.content.files {
		if !bytes.Contains(got, []byte(name)) {
			t.b.Fatalf("the listing is missing %s", name)
		}
	}
}

func checkTAR(t *trial, got []byte, _ func(*side) []byte) {
	_, err := archiveOf(t.content.files)(got)
	testkit.Must(t.b, err)
}

func checkZIP(t *trial, got []byte, _ func(*side) []byte) {
	files := make(map[string][]byte)
	archive, err := zip.NewReader(bytes.NewReader(got), int64(len(got)))
	testkit.Must(t.b, err)
	for _, entry := range archive.File {
		if entry.Mode().IsRegular() {
			file, err := entry.Open()
			testkit.Must(t.b, err)
			files[entry.Name], err = io.ReadAll(file)
			testkit.Must(t.b, errors.Join(err, file.Close()))
		}
	}
	testkit.Must(t.b, sameFiles(files, t.content.files))
}
