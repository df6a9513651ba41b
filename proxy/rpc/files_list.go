package rpc

import (
	"bytes"
	"fmt"
	"io"
	"sync/atomic"
	"weak"

	"github.com/ipfs/boxo/mfs"
	cmds "github.com/ipfs/go-ipfs-cmds"
)

// maxCachedListing bounds the bytes of the cached listing.
const maxCachedListing = 8 << 20

// listingCache has the latest JSON output of files/ls. A view never changes, so the output is valid
// for as long as readers get that view. The zero value is empty.
type listingCache struct{ latest atomic.Pointer[cachedListing] }

type cachedListing struct {
	view    weak.Pointer[mfs.Root]
	request string // its arguments and options
	output  encodedJSON
}

// encodedJSON is a value of a response in its encoded form; see acceptEncodedJSON.
type encodedJSON []byte

// wrap returns files/ls for a view. It calls list, which is kubo's, unless the output is cached.
func (c *listingCache) wrap(view *mfs.Root, list cmds.Function) cmds.Function {
	return func(req *cmds.Request, res cmds.ResponseEmitter, env cmds.Environment) error {
		if cmds.GetEncoding(req, cmds.JSON) != cmds.JSON {
			return list(req, res, env)
		}
		request := fmt.Sprintf("%q %q", req.Arguments, req.Options)
		if l := c.latest.Load(); l != nil && l.view.Value() == view && l.request == request {
			return cmds.EmitOnce(res, l.output)
		}
		listed := &singleValue{ResponseEmitter: res}
		if err := list(req, listed, env); err != nil {
			return err
		}
		var output bytes.Buffer
		if err := cmds.Encoders[cmds.JSON](req)(&output).Encode(listed.value); err != nil {
			return err
		}
		if output.Len() <= maxCachedListing {
			c.latest.Store(&cachedListing{weak.Make(view), request, output.Bytes()})
		}
		return cmds.EmitOnce(res, encodedJSON(output.Bytes()))
	}
}

// singleValue keeps the value of a command that calls cmds.EmitOnce.
type singleValue struct {
	cmds.ResponseEmitter
	value any
}

// Emit implements cmds.ResponseEmitter.
func (s *singleValue) Emit(value any) error {
	s.value = value.(cmds.Single).Value
	return nil
}

// acceptEncodedJSON lets a command emit an encodedJSON.
func acceptEncodedJSON(command *cmds.Command) {
	command.Encoders[cmds.JSON] = cmds.MakeEncoder(func(req *cmds.Request, w io.Writer, v any) error {
		if encoded, ok := v.(encodedJSON); ok {
			_, err := w.Write(encoded)
			return err
		}
		return cmds.Encoders[cmds.JSON](req)(w).Encode(v)
	})
}
