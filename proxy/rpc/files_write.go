package rpc

import (
	"io"
	"maps"
	"mime"
	"mime/multipart"
	"net/http"
	"strings"

	"github.com/ipfs/boxo/files"
	cmds "github.com/ipfs/go-ipfs-cmds"
	kuboconfig "github.com/ipfs/kubo/config"
	"github.com/ipfs/kubo/core"
	"github.com/ipfs/kubo/core/commands/cmdenv"
	pool "github.com/libp2p/go-buffer-pool"

	"github.com/underlay/underlay/peer/shared/files/safewrite"
	"github.com/underlay/underlay/proxy/upload"
)

// withSafeWrite keeps the command files/write from damaging its file; see package safewrite.
func (a *filesAPI) withSafeWrite(r *http.Request, body *replayBody) *http.Request {
	if commandOf(r) != "files/write" {
		return r
	}
	return withWrapper(r, func(run cmds.Function) cmds.Function {
		return func(req *cmds.Request, res cmds.ResponseEmitter, env cmds.Environment) error {
			offset, _ := req.Options["offset"].(int64)
			if offset < 0 || !strings.HasPrefix(req.Arguments[0], "/") {
				return run(req, res, env) // kubo refuses it
			}
			node, err := cmdenv.GetNode(env) // receives the body, and begins the operation
			if err != nil {
				return err
			}
			if createsInline(req) {
				if err := run(withoutContent(req), res, env); err != nil {
					return err
				}
			}
			w := safewrite.Write{Path: req.Arguments[0], Offset: offset,
				Truncate: req.Options["truncate"] == true}
			if w.RawLeaves, err = rawLeavesOf(req, node); err != nil {
				return err
			}
			w.Length = func(limit int64) int64 {
				if count, ok := req.Options["count"].(int64); ok {
					limit = min(limit, count)
				}
				return firstFileLength(r.Header, body.copy.Reader(), limit)
			}
			if body.copy.Size() > writePiece/2 && req.Files != nil {
				req.Files = upload.MapFiles(req.Files,
					func(f files.File) files.File { return pieceFile{f} }).(files.Directory)
			}
			var failure error // of kubo's command, whose status is set already
			err = safewrite.Run(req.Context, a.files.DAG(), node.FilesRoot, w, func() error {
				failure = run(req, res, env)
				return failure
			})
			if failure != nil {
				return err
			}
			return NoteFailure(req.Context, err)
		}
	})
}

// writePiece is how much of a large file boxo's modifier gets at a time, so that its buffer need
// not grow. The modifier ends a leaf whenever it has more than 2 MiB, so this size decides the CID.
// It is what kubo collects if each read of the form returns the full 4 KiB.
const writePiece = 2<<20 + 4<<10

// pieceFile is a file that io.Copy writes in pieces of writePiece.
type pieceFile struct{ files.File }

// WriteTo implements io.WriterTo. Like io.Copy, it also writes the bytes before an error.
func (f pieceFile) WriteTo(w io.Writer) (written int64, err error) {
	piece := pool.Get(writePiece)
	defer pool.Put(piece)
	for err == nil {
		var n int
		if n, err = upload.Fill(f.File, piece); n == 0 {
			break
		}
		n, writeErr := w.Write(piece[:n])
		if written += int64(n); writeErr != nil {
			return written, writeErr
		}
	}
	if err == io.EOF {
		err = nil
	}
	return written, err
}

// createsInline reports whether a write may create a file with an inline CID. Such a file is first
// created empty, because safewrite examines only existing files.
func createsInline(req *cmds.Request) bool {
	hash, _ := req.Options["hash"].(string)
	return req.Options["create"] == true && strings.EqualFold(hash, "identity")
}

// withoutContent returns a copy of a write that changes no existing file.
func withoutContent(req *cmds.Request) *cmds.Request {
	empty := *req
	empty.Options = maps.Clone(req.Options)
	delete(empty.Options, "offset")
	delete(empty.Options, "truncate")
	empty.Files = files.NewMapDirectory(map[string]files.Node{"": files.NewBytesFile(nil)})
	return &empty
}

// rawLeavesOf returns the kind of leaves that a write or the settings ask for, or nil.
func rawLeavesOf(req *cmds.Request, node *core.IpfsNode) (*bool, error) {
	if raw, ok := req.Options["raw-leaves"].(bool); ok {
		return &raw, nil
	}
	conf, err := node.Repo.Config()
	if err != nil || conf.Import.UnixFSRawLeaves == kuboconfig.Default {
		return nil, err
	}
	return new(conf.Import.UnixFSRawLeaves == kuboconfig.True), nil
}

// firstFileLength counts the bytes of the first file in a form, up to a limit. It returns limit if
// the form is faulty, because kubo may write a part of it before it reports the fault.
func firstFileLength(header http.Header, form io.Reader, limit int64) int64 {
	kind, params, err := mime.ParseMediaType(header.Get("Content-Type"))
	if err != nil {
		return limit
	}
	parts, err := files.NewFileFromPartReader(multipart.NewReader(form, params["boundary"]), kind)
	if err != nil {
		return limit
	}
	file, err := cmdenv.GetFileArg(parts.Entries())
	if err != nil {
		return limit
	}
	n, err := io.Copy(io.Discard, io.LimitReader(file, limit))
	if err != nil {
		return limit
	}
	return n
}
