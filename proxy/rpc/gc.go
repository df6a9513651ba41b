package rpc

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"hash/maphash"
	"io"
	"net/http"
	"strings"

	cmds "github.com/ipfs/go-ipfs-cmds"
	corecommands "github.com/ipfs/kubo/core/commands"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/internal/ask"
	"github.com/underlay/underlay/proxy/fault"
	"github.com/underlay/underlay/proxy/member"
)

// collectAll serves repo/gc for the cluster. It collects garbage on one peer after the other, so
// that only one is busy at a time, and merges their output. If a peer fails, the others still
// collect, and the error comes at the end.
func collectAll(peers member.Peers) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		ids, err := member.Everyone(r.Context(), peers)
		if err != nil {
			fault.WriteKubo(w, http.StatusServiceUnavailable, err)
			return
		}
		c := &collection{w: w, r: r, peers: peers, seed: maphash.MakeSeed(),
			seen: make(map[uint64]struct{})}
		for _, id := range ids {
			err := c.run(id)
			switch {
			case r.Context().Err() != nil, errors.Is(err, errRefused):
				return
			case err != nil:
				c.fail(fmt.Errorf("collect garbage of peer %s: %w", id, err))
			}
		}
		c.finish()
	})
}

// collection is the merged output of all peers.
type collection struct {
	w     http.ResponseWriter
	r     *http.Request
	peers member.Peers

	began bool // part of the answer is sent
	done  bool // at least one peer has collected
	errs  []error
	seed  maphash.Seed
	seen  map[uint64]struct{} // hashes of the lines sent, because peers remove the same blocks
}

// errRefused reports an invalid request. The client has the answer of this peer already.
var errRefused = errors.New("the request is refused")

// run collects garbage on one peer and streams its output.
func (c *collection) run(id peer.ID) error {
	req := c.r.Clone(c.r.Context())
	req.RequestURI, req.URL.Scheme, req.URL.Host = "", "http", id.String()
	req.Header.Set(member.Header, id.String())
	req.Body, req.ContentLength = http.NoBody, 0
	resp, err := c.peers.Transport().RoundTrip(req)
	if err != nil {
		return fmt.Errorf("%w: %w", ask.ErrUnreachable, err)
	}
	defer resp.Body.Close()
	switch {
	case resp.StatusCode == http.StatusOK:
		c.done = true
		if !c.began {
			copyAnswerHeader(c.w.Header(), resp.Header)
		}
		err = c.relay(resp.Body)
	case resp.StatusCode < http.StatusInternalServerError && id == c.peers.ID():
		copyAnswerHeader(c.w.Header(), resp.Header)
		c.w.WriteHeader(resp.StatusCode)
		_, _ = io.Copy(c.w, resp.Body) // the client is gone if this fails
		return errRefused
	default:
		return fault.KuboOf(resp)
	}
	if late := resp.Trailer.Get(fault.StreamError); late != "" {
		err = errors.Join(err, errors.New(late))
	}
	return err
}

// relay sends the lines of an answer, except those that another peer has sent.
func (c *collection) relay(body io.Reader) error {
	lines := bufio.NewReaderSize(body, 64<<10)
	for {
		line, err := lines.ReadSlice('\n')
		if len(line) > 0 && (errors.Is(err, bufio.ErrBufferFull) || c.isNew(line)) {
			c.send(line)
		}
		if lines.Buffered() == 0 && c.began {
			_ = http.NewResponseController(c.w).Flush() // the client is gone if this fails
		}
		switch {
		case err == nil, errors.Is(err, bufio.ErrBufferFull):
		case errors.Is(err, io.EOF):
			return nil
		default:
			return fmt.Errorf("it did not finish: %w", err)
		}
	}
}

func (c *collection) isNew(line []byte) bool {
	hash := maphash.Bytes(c.seed, line)
	_, known := c.seen[hash]
	c.seen[hash] = struct{}{}
	return !known
}

// send writes output. It ignores errors, because a collection finishes even if the client is gone.
func (c *collection) send(some []byte) {
	if !c.began {
		c.began = true
		c.w.Header().Set("Trailer", fault.StreamError)
		c.w.WriteHeader(http.StatusOK)
	}
	_, _ = c.w.Write(some)
}

// fail records an error for the end. With the option stream-errors it also sends it at once.
func (c *collection) fail(err error) {
	c.errs = append(c.errs, err)
	req, parseErr := gcRequest(c.r)
	if parseErr != nil {
		return
	}
	if stream, _ := req.Options["stream-errors"].(bool); !stream {
		return
	}
	var line bytes.Buffer
	_, encoder, encodeErr := cmds.GetEncoder(req, &line, cmds.JSON)
	if encodeErr == nil {
		encodeErr = encoder.Encode(&corecommands.GcResult{Error: err.Error()})
	}
	if encodeErr == nil && line.Len() > 0 {
		c.send(line.Bytes())
	}
}

// gcRequest parses the request as kubo does.
func gcRequest(r *http.Request) (*cmds.Request, error) {
	path := []string{"repo", "gc"}
	known, err := corecommands.Root.GetOptions(path)
	if err != nil {
		return nil, err
	}
	options := make(cmds.OptMap)
	for name, values := range r.URL.Query() {
		if option, ok := known[name]; ok {
			options[option.Name()] = values[0]
		}
	}
	return cmds.NewRequest(r.Context(), path, options, nil, nil, corecommands.Root)
}

// finish ends the answer like kubo's command: without output before it, an error gets its own
// status.
func (c *collection) finish() {
	failure := joinTexts(c.errs)
	switch {
	case !c.done && fault.Status(c.errs[0]) == http.StatusServiceUnavailable:
		fault.WriteKubo(c.w, http.StatusServiceUnavailable, failure)
	case !c.began && failure != nil:
		fault.WriteKubo(c.w, http.StatusInternalServerError, failure)
	case !c.began:
		c.send(nil)
	case failure != nil:
		c.w.Header().Set(fault.StreamError, failure.Error())
	}
}

// copyAnswerHeader copies the headers of an answer, except those of its connection and its peer.
func copyAnswerHeader(to, from http.Header) {
	for name, values := range from {
		switch name {
		case "Connection", "Content-Length", "Date", member.ExposeHeader, member.Header:
		default:
			to[name] = values
		}
	}
	if exposed := from.Get(member.ExposeHeader); exposed != "" {
		// member.Address adds it again.
		to.Set(member.ExposeHeader, strings.TrimSuffix(exposed, ", "+member.Header))
	}
}
