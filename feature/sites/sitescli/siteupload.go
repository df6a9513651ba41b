package sitescli

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/boxo/files"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/cli"
	"github.com/underlay/underlay/client"
)

const (
	// uploadLifetime is how long the pin of an upload lasts.
	uploadLifetime = time.Hour
	// clockSlack allows for a difference between the clocks of this machine and the cluster.
	clockSlack = 5 * time.Minute
	// dropTimeout bounds the removal of an upload's pin, which runs even after an interruption.
	dropTimeout = 5 * time.Second
)

// errNoBase means that an upload of only the changes is impossible, so all files must be sent.
var errNoBase = errors.New("the peer cannot build on an earlier version")

// uploadOptions returns the options of POST /add for a version of a name. The upload's own pin
// expires soon, because the name keeps the content pinned after publication. The CID profile may be
// empty.
func uploadOptions(name, profile string) url.Values {
	options := url.Values{"name": {name}, "expire-in": {uploadLifetime.String()},
		"recursive": {"true"}}
	if profile != "" {
		options.Set(api.ParamCIDProfile, profile)
	} else {
		options.Set("cid-version", "1")
		options.Set("raw-leaves", "true")
	}
	return options
}

// upload adds a file or folder for a name, and returns its CID. If the name exists, it sends only
// the changes.
func (o *publishOptions) upload(ctx context.Context, s *cli.Session, path, name string,
	exists bool) (string, error) {
	if self, err := s.API.Self(ctx); err == nil && slices.Contains(self.Scopes, "add") &&
		!slices.Contains(self.Scopes, "pin") && !slices.Contains(self.Scopes, "admin") {
		// Refuse now: with these scopes the upload would succeed, but could be neither published nor
		// unpinned.
		return "", &client.Error{Status: http.StatusForbidden, Message: fmt.Sprintf("nothing was "+
			"uploaded: publishing needs the scopes add and pin, or publish:%s", name)}
	}
	if info, err := os.Stat(path); err == nil && !info.IsDir() && !info.Mode().IsRegular() {
		pipe, err := openPipe(path) // a pipe can be read only once, so upload all of it
		if err != nil {
			return "", err
		}
		return sendVersion(ctx, s, pipe, 0, uploadOptions(name, o.profile))
	}
	site, err := scanSite(path, o.hidden)
	if err != nil {
		return "", cli.Usagef("publish %s: %w", path, err)
	}
	site.report(s)
	if err := o.refuseEmpty(s, site); err != nil {
		return "", err
	}
	if exists {
		if root, err := o.sendChanges(ctx, s, site, name); !errors.Is(err, errNoBase) {
			return root, err
		}
	}
	return sendVersion(ctx, s, site.content(), site.size, uploadOptions(name, o.profile))
}

// openPipe opens a pipe or a device as the only file of an upload.
func openPipe(path string) (files.Directory, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, cli.Usagef("add: %w", err)
	}
	entry := files.FileEntry(filepath.Base(path), files.NewReaderFile(file))
	return files.NewSliceDirectory([]files.DirEntry{entry}), nil
}

// sendChanges uploads the blocks that the name's current version is missing.
func (o *publishOptions) sendChanges(ctx context.Context, s *cli.Session, site *siteFiles,
	name string) (string, error) {
	top, err := s.API.NameLinks(ctx, name, []string{api.RootPosition})
	// On any error, fall back to a full upload, which reports the error if it persists.
	if err != nil || top.Base == "" {
		return "", errNoBase
	}
	s.Progress.Show("looking for changes", 0, 0, "")
	options := uploadOptions(name, o.profile)
	changes, err := findChanges(ctx, site, options, top,
		func(positions []string) (api.NameBlocks, error) {
			return s.API.NameLinks(ctx, name, positions)
		})
	if err != nil {
		return "", fmt.Errorf("compare %s with the current version: %w", site.root.name, err)
	}
	defer changes.Close()
	options.Del(api.ParamCIDProfile) // the blocks already follow it
	options.Set("format", api.FormatChanges)
	options.Set("base", top.Base)
	car := files.FileEntry(site.root.name, files.NewReaderFile(changes))
	root, err := sendVersion(ctx, s, files.NewSliceDirectory([]files.DirEntry{car}), changes.size,
		options)
	if needsAllFiles(err) {
		s.Note("sending all files, because the changes were not enough: %v", err)
		return "", errNoBase
	}
	return root, err
}

// needsAllFiles reports whether a full upload may succeed after an upload of only the changes has
// failed. That is so if the peer refuses the changes, or the earlier version is gone or has lost
// its blocks.
func needsAllFiles(err error) bool {
	reply, ok := errors.AsType[*client.Error](err)
	return ok && slices.Contains([]int{http.StatusBadRequest, http.StatusConflict,
		http.StatusInternalServerError, http.StatusBadGateway, http.StatusServiceUnavailable,
		http.StatusGatewayTimeout}, reply.Status)
}

// sendVersion uploads one file or folder of about size bytes, and returns its CID.
func sendVersion(ctx context.Context, s *cli.Session, content files.Directory, size uint64,
	options url.Values) (string, error) {
	roots, err := s.Upload(ctx, content, size, options,
		func(clusterapi.AddedOutput, bool) error { return nil })
	if err != nil {
		return "", err
	}
	if len(roots) == 0 {
		return "", errors.New("add: the peer has not reported the CID of the upload")
	}
	return roots[len(roots)-1].Cid.String(), nil
}

// dropUpload removes the temporary pin of an upload. It keeps a pin that lasts longer than
// uploadLifetime, because the user had then pinned the same content before.
func dropUpload(ctx context.Context, s *cli.Session, name string, change api.NameRequest) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), dropTimeout)
	defer cancel()
	pin, err := s.API.Allocation(ctx, change.Cid)
	if err == nil && change.Uploaded && pin.Name == name && !pin.ExpireAt.IsZero() &&
		time.Until(pin.ExpireAt) <= uploadLifetime+clockSlack {
		_, _ = s.API.UnpinOwn(ctx, change.Cid) // if the unpin fails, the pin soon expires by itself
	}
}
