package client

import (
	"bufio"
	"context"
	"errors"
	"io"
	"net/url"
	"strings"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/boxo/files"

	"github.com/underlay/underlay/api"
)

// Entry is an entry of a directory.
type Entry struct {
	Name string `json:"name"`
	CID  string `json:"cid"`
	Size uint64 `json:"size"` // of a file; 0 for a directory
	Dir  bool   `json:"dir"`
}

// Directory types in an ls response.
const (
	unixfsDirectory = 1
	unixfsShard     = 5
)

// rpc returns the request for a kubo command.
func rpc(command, arg string) *request {
	return route("POST /api/v0/{}", command).params(url.Values{"arg": {arg}})
}

// Resolve returns /ipfs/CID for the content at a path.
func (c *Client) Resolve(ctx context.Context, path string) (string, error) {
	return c.resolve(ctx, rpc("resolve", path))
}

// ResolveOffline is like Resolve, but reads only the blocks that the cluster's peers have.
func (c *Client) ResolveOffline(ctx context.Context, path string) (string, error) {
	return c.resolve(ctx, rpc("resolve", path).flag("offline", true))
}

// FindBlock returns nil if one of the cluster's peers has a block.
func (c *Client) FindBlock(ctx context.Context, cid string) error {
	_, err := call[struct{}](ctx, c, rpc("block/stat", cid).flag("offline", true))
	return err
}

func (c *Client) resolve(ctx context.Context, r *request) (string, error) {
	response, err := call[struct {
		Path string `json:"Path"`
	}](ctx, c, r)
	if err != nil {
		return "", err
	}
	return response.Path, nil
}

// List returns the entries of a directory. The path is a CID, /ipfs/CID/... or /ipns/NAME/...
func (c *Client) List(ctx context.Context, path string) ([]Entry, error) {
	type listing struct {
		Objects []struct {
			Links []struct {
				Name string `json:"Name"`
				Hash string `json:"Hash"`
				Size uint64 `json:"Size"`
				Type int    `json:"Type"`
			} `json:"Links"`
		} `json:"Objects"`
	}
	response, err := call[listing](ctx, c, rpc("ls", path))
	if err != nil {
		return nil, err
	}
	var entries []Entry
	for _, object := range response.Objects {
		for _, l := range object.Links {
			entries = append(entries, Entry{Name: l.Name, CID: l.Hash, Size: l.Size,
				Dir: l.Type == unixfsDirectory || l.Type == unixfsShard})
		}
	}
	return entries, nil
}

// Cat writes the content of a file to w.
func (c *Client) Cat(ctx context.Context, path string, w io.Writer) error {
	return c.copy(ctx, "cat", path, func(r io.Reader) error {
		_, err := io.Copy(w, r)
		return err
	})
}

// Archive calls f with a tar archive of a file or directory.
func (c *Client) Archive(ctx context.Context, path string, f func(io.Reader) error) error {
	return c.copy(ctx, "get", path, f)
}

// contentBuffer is the size of reads from a stream of content. An extractor reads 4 KiB at a time.
const contentBuffer = 256 << 10

func (c *Client) copy(ctx context.Context, command, path string, f func(io.Reader) error) error {
	body, err := c.open(ctx, rpc(command, path))
	if err != nil {
		return err
	}
	defer body.Close()
	if err := f(bufio.NewReaderSize(body, contentBuffer)); err != nil {
		return errors.Join(err, context.Cause(ctx))
	}
	_, err = io.Copy(io.Discard, body) // an error in the trailer appears only at the end
	return err
}

// Add uploads and pins files and directories. The options are the query parameters of POST /add.
// It calls sent, which may be nil, with the size of each part that it has sent, and f for each
// added file and directory. When it returns nil, the roots are pinned.
func (c *Client) Add(ctx context.Context, content files.Directory, options url.Values,
	sent func(int), f func(clusterapi.AddedOutput) error) error {
	form := files.NewMultiFileReader(content, true, false)
	r := route("POST /add").params(options).withBody(&countingReader{form, sent})
	r.header.Set("Content-Type", "multipart/form-data; boundary="+form.Boundary())
	return stream(ctx, c, r, f)
}

// countingReader reports the size of each read to a callback.
type countingReader struct {
	io.Reader
	read func(int) // may be nil
}

// Read implements io.Reader.
func (c *countingReader) Read(p []byte) (int, error) {
	n, err := c.Reader.Read(p)
	if c.read != nil && n > 0 {
		c.read(n)
	}
	return n, err
}

// PinAbove returns a recursive pin that contains a block, or "" if the search finds none.
// It may read all pinned content, so ctx should have a deadline.
func (c *Client) PinAbove(ctx context.Context, cid string) (string, error) {
	_, err := call[struct{}](ctx, c, rpc("block/stat", cid).flag("offline", true))
	// Foreign text of kubo: the RPC API has no codes.
	if err != nil && strings.Contains(err.Error(), "could not find") {
		return "", nil
	}
	found, err := call[struct {
		Keys map[string]struct {
			Type string `json:"Type"`
		} `json:"Keys"`
	}](ctx, c,
		rpc("pin/ls", cid).param("type", "indirect"))
	// Foreign text of kubo: the RPC API has no codes.
	if err != nil && strings.Contains(err.Error(), "is not pinned") {
		return "", nil
	}
	for _, how := range found.Keys {
		return strings.TrimPrefix(how.Type, "indirect through "), nil
	}
	return "", err
}

// Announcements returns when members announced a pin or a block to the public network.
func (c *Client) Announcements(ctx context.Context, cid string) ([]api.Announcement, error) {
	return call[[]api.Announcement](ctx, c, route("GET /pins/{}/announcements", cid))
}

// Check makes the peer look for a CID or a name from outside the cluster.
func (c *Client) Check(ctx context.Context, target string) (api.Check, error) {
	return call[api.Check](ctx, c, route("GET /check").param("name", target))
}
