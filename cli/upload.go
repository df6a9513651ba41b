package cli

import (
	"context"
	"fmt"
	"net/url"
	"strings"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/boxo/files"

	"github.com/underlay/underlay/internal/human"
)

// Upload adds content to the cluster with a progress line, and closes the content. The argument
// total is its approximate size in bytes, or 0 if unknown; query has the options of POST /add. The
// callback runs for every added file and folder. Upload returns the roots, which are the entries
// that get a pin, even after an error.
func (s *Session) Upload(ctx context.Context, content files.Directory, total uint64,
	query url.Values,
	each func(added clusterapi.AddedOutput, root bool) error) (roots []clusterapi.AddedOutput,
	err error) {
	defer content.Close()
	wrapped := query.Get("wrap-with-directory") == "true"
	err = s.API.Add(ctx, content, query, uploadProgress(s.Progress, total),
		func(added clusterapi.AddedOutput) error {
			if !added.Cid.Defined() {
				return nil // a message without a CID only reports progress
			}
			root := added.Name == "" || !wrapped && !strings.Contains(added.Name, "/")
			if root {
				roots = append(roots, added)
				defer s.Progress.Show("waiting for the peers to store it", 0, 0, "")
			}
			return each(added, root)
		})
	if err != nil {
		err = fmt.Errorf("add: %w", err)
	}
	return roots, err
}

// uploadProgress returns a function that counts uploaded bytes and shows the progress.
func uploadProgress(bar *Progress, total uint64) func(n int) {
	began := time.Now()
	sent := uint64(0)
	return func(n int) {
		sent += uint64(n)
		done := sent
		text := human.Size(sent)
		if total > 0 {
			done = min(sent, total) // the count includes multipart headers, so it can exceed the total
			text = human.Size(done) + " of " + human.Size(total)
		}
		if elapsed := time.Since(began); elapsed > time.Second {
			text += ", " + human.Size(uint64(float64(done)/elapsed.Seconds())) + "/s"
		}
		bar.Show("adding", done, total, text)
	}
}
