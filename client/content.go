package client

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/url"
)

// Entry is an entry of a directory.
type Entry struct {
	Name string `json:"name"`
	CID  string `json:"cid"`
	Size uint64 `json:"size"` // of a file; 0 for a directory
	Dir  bool   `json:"dir"`
}

// Types of directories in the answer of ls.
const (
	unixfsDirectory = 1
	unixfsShard     = 5
)

// Resolve returns /ipfs/CID for the content at a path.
func (c *Client) Resolve(ctx context.Context, path string) (string, error) {
	var answer struct{ Path string }
	err := c.call(ctx, http.MethodPost, "/api/v0/resolve", url.Values{"arg": {path}}, &answer)
	return answer.Path, err
}

// List returns the entries of a directory. The path is a CID, /ipfs/CID/... or /ipns/NAME/...
func (c *Client) List(ctx context.Context, path string) ([]Entry, error) {
	var answer struct {
		Objects []struct {
			Links []struct {
				Name, Hash string
				Size       uint64
				Type       int
			}
		}
	}
	if err := c.call(ctx, http.MethodPost, "/api/v0/ls", url.Values{"arg": {path}},
		&answer); err != nil {
		return nil, err
	}
	var entries []Entry
	for _, object := range answer.Objects {
		for _, l := range object.Links {
			entries = append(entries, Entry{Name: l.Name, CID: l.Hash, Size: l.Size,
				Dir: l.Type == unixfsDirectory || l.Type == unixfsShard})
		}
	}
	return entries, nil
}

// Cat writes the content of a file to w.
func (c *Client) Cat(ctx context.Context, path string, w io.Writer) error {
	return c.copy(ctx, "/api/v0/cat", path, func(r io.Reader) error {
		_, err := io.Copy(w, r)
		return err
	})
}

// Archive calls f with a tar archive of a file or directory.
func (c *Client) Archive(ctx context.Context, path string, f func(io.Reader) error) error {
	return c.copy(ctx, "/api/v0/get", path, f)
}

func (c *Client) copy(ctx context.Context, command, path string, f func(io.Reader) error) error {
	req, err := c.request(ctx, http.MethodPost, command, url.Values{"arg": {path}})
	if err != nil {
		return err
	}
	resp, err := c.send(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if err := f(resp.Body); err != nil {
		return errors.Join(err, context.Cause(ctx))
	}
	if _, err := io.Copy(io.Discard, resp.Body); err != nil { // the trailer comes last
		return err
	}
	return trailer(resp)
}
