package content

import (
	"archive/zip"
	"cmp"
	"compress/flate"
	"errors"
	"io"
	"net/http"
	"slices"
	"strings"
	"time"

	ipld "github.com/ipfs/go-ipld-format"

	"github.com/underlay/underlay/gateway/hot"
	"github.com/underlay/underlay/gateway/limits"
	"github.com/underlay/underlay/gateway/policy"
	"github.com/underlay/underlay/internal/readahead"
)

// Limits of a ZIP file, whose table of entries stays in memory.
const (
	zipMemory = entriesMemory / 4 // about 100,000 entries
	zipDepth  = 64
	// packerMemory is the memory of a flate.Writer.
	packerMemory = 1 << 20
)

func (cr *contentRequest) wantsZIP() bool { return cr.query.Get("download") == "zip" }

// zip sends a directory as a ZIP file, which every desktop opens.
func (cr *contentRequest) zip(dir resolvedPath) error {
	name := cmp.Or(cr.name.Title, dir.cid().String())
	if len(dir.subpath) > 0 {
		name = dir.subpath[len(dir.subpath)-1]
	}
	cr.tagArchive()
	h := dir.header()
	h.Set("Etag", `W/"`+dir.cid().String()+`.zip"`)
	h.Set("Content-Type", "application/zip")
	h.Set("Content-Disposition",
		disposition("attachment", cmp.Or(cr.filename(), name+".zip")))
	if done, err := cr.checkConditions(h); done {
		return err
	}
	if err := cr.checkAllowance(declaredSize(dir.Node)); err != nil {
		return err
	}
	cr.setHeader(h)
	if cr.r.Method == http.MethodHead {
		return nil
	}
	if err := cr.reserve(packerMemory); err != nil {
		return err
	}
	// Compression would be slow. Some programs cannot read a stream of stored entries, so they are
	// deflated at level 0.
	packer, _ := flate.NewWriter(nil, flate.NoCompression) // the level is valid
	z := zip.NewWriter(cr.w)
	z.RegisterCompressor(zip.Deflate, func(w io.Writer) (io.WriteCloser, error) {
		packer.Reset(w)
		return packer, nil
	})
	ahead := cr.readAhead(dir)
	defer ahead.Close()
	err := cr.packAll(z, ahead, dir.Node, dir.subpath, "")
	if err == nil {
		err = z.Close()
	}
	if err != nil {
		cr.sent.broken = true
		limits.Abort(cr.ctx, statusOf(unreadable(err)), err)
	}
	return nil
}

// packAll adds the files and directories below a directory, except denied ones.
func (cr *contentRequest) packAll(z *zip.Writer, ahead *readahead.Reader, dir *hot.Node,
	subpath []string, prefix string) error {
	ahead.NoteRead(dir.Links.Cid(), dir.Links.RawData()) // it may have come from memory
	if err := cr.reserve(int64(len(dir.Links.RawData()))); err != nil {
		return err
	}
	return cr.eachEntry(cr.ctx, dir, func(l ipld.Link) error {
		limits.Yield(cr.ctx)
		name := prefix + safeName(l.Name)
		subpath := append(slices.Clip(subpath), l.Name)
		if cr.reserved > zipMemory || strings.Count(name, "/") > zipDepth {
			return refuse(http.StatusGone, "the directory is too large for a ZIP file; use ?format=tar")
		}
		if err := cr.ctx.Err(); err != nil {
			return err
		}
		if err := cr.reserveEntry(name); err != nil {
			return err
		}
		if cr.checkDenied(subpath) != nil {
			return nil
		}
		n, err := cr.o.Cache.Node(cr.ctx, l.Cid, false)
		if _, denied := errors.AsType[*policy.Denied](err); denied {
			return nil
		}
		if err != nil || n.Kind == hot.Symlink {
			return err
		}
		header := &zip.FileHeader{Name: name, Method: zip.Deflate,
			Modified: cmp.Or(n.ModTime, time.Now())}
		if n.Kind == hot.Directory {
			header.Name += "/"
		}
		w, err := z.CreateHeader(header)
		if err != nil {
			return err
		}
		if err := cr.checkSize(n.Size); err != nil {
			return err
		}
		switch n.Kind {
		case hot.Directory:
			return cr.packAll(z, ahead, n, subpath, header.Name)
		case hot.Other:
			return refuse(http.StatusNotAcceptable, "%s is not a file; use ?format=car", name)
		}
		return cr.o.Cache.Read(cr.ctx, hot.Part{Root: l.Cid, Size: n.Size, Length: n.Size},
			func(piece []byte) error {
				_, err := w.Write(piece)
				return err
			})
	})
}

// safeName returns a name that cannot escape its directory on any system.
func safeName(name string) string {
	if strings.Trim(name, ". ") == "" {
		return "_" + name
	}
	return strings.Map(func(c rune) rune {
		if c < ' ' || strings.ContainsRune(`/\:`, c) {
			return '_'
		}
		return c
	}, name)
}
