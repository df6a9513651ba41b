package bench

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os/exec"
	"strings"
	"time"

	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
	"golang.org/x/sync/errgroup"

	"github.com/underlay/underlay/test/itest"
)

// readBuffer lets one system call read several small chunks of a response. Larger chunks bypass it.
const readBuffer = 32 << 10

// entryPoint is an interface of a host.
type entryPoint int

const (
	privateAPI entryPoint = iota // the RPC API; on our sides also REST and the pinning service
	gatewayAPI
	s3API
	commandLine
)

// call is a request or a command.
type call struct {
	through entryPoint

	method, target string
	header         http.Header
	body           []byte

	args, kuboArgs []string // of underlay, and of ipfs

	size int // of the response, if it is large
	// result checks a response, and returns the part that must be equal on all sides. If it is nil,
	// the whole response must be equal.
	result resultFunc
}

func rpcCall(format string, args ...any) call {
	return restCall(http.MethodPost, "/api/v0/"+fmt.Sprintf(format, args...))
}

func restCall(method, target string) call { return call{method: method, target: target} }

func gatewayCall(cid string) call {
	return call{through: gatewayAPI, method: http.MethodGet, target: "/ipfs/" + cid}
}

// s3Call returns a request without a checksum or a signature of its body. path has the bucket.
func s3Call(method, path string, body []byte) call {
	return call{through: s3API, method: method, target: "/" + path, body: body, result: anyResponse}
}

// commandCall returns a command of underlay and its counterpart of ipfs. Both end with args.
func commandCall(ours, kubos string, args ...string) call {
	return call{through: commandLine, args: append(strings.Fields(ours), args...),
		kuboArgs: append(strings.Fields(kubos), args...)}
}

func (c call) withForm(form []byte) call {
	c.header = http.Header{"Content-Type": {"multipart/form-data; boundary=" + formBoundary}}
	c.body = form
	return c
}

func (c call) withJSON(format string, args ...any) call {
	c.header = http.Header{"Content-Type": {"application/json"}}
	c.body = fmt.Appendf(nil, format, args...)
	return c
}

func (c call) checkedBy(result resultFunc) call {
	c.result = result
	return c
}

// returning expects exactly these bytes.
func (c call) returning(want []byte) call {
	c.size = len(want)
	return c.checkedBy(equalTo(want))
}

func (c call) String() string {
	return fmt.Sprintf("%s %.200s%s", c.method, c.target, strings.Join(c.args, " "))
}

// preparedCall is a call to one host, with everything done that needs no timing.
type preparedCall struct {
	call
	command  *exec.Cmd // nil for a request
	address  string
	head     []byte
	response *bytes.Buffer
}

// perform makes the calls with some concurrent clients, and returns their results and their time.
// Requests are encoded before the clock starts, and responses are checked after it has stopped.
func (c *contender) perform(ctx context.Context, calls []call, clients int) (results []string,
	took time.Duration, err error) {
	prepared := make([]preparedCall, len(calls))
	pools := make([]connections, clients)
	for i := range pools {
		pools[i] = make(connections)
		defer pools[i].close()
	}
	for i, one := range calls {
		if prepared[i], err = c.prepare(ctx, i, one); err == nil && one.through != commandLine {
			_, err = pools[i%clients].to(prepared[i].address)
		}
		if err != nil {
			return nil, 0, fmt.Errorf("%s: prepare %s: %w", c.name, one, err)
		}
	}
	var g errgroup.Group
	began := time.Now()
	for first, pool := range pools {
		g.Go(func() error {
			for i := first; i < len(prepared); i += clients {
				if err := pool.send(&prepared[i]); err != nil {
					return fmt.Errorf("%s: %s: %w", c.name, calls[i], err)
				}
			}
			return nil
		})
	}
	if err := g.Wait(); err != nil {
		return nil, 0, err
	}
	took = time.Since(began)
	results, err = c.resultsOf(prepared)
	return results, took, err
}

func (c *contender) resultsOf(calls []preparedCall) (results []string, err error) {
	results = make([]string, len(calls))
	for i, p := range calls {
		if p.result == nil {
			p.result = wholeResponse
		}
		if results[i], err = p.result(p.response.Bytes()); err != nil {
			return nil, fmt.Errorf("%s: %s: %w: %.300q", c.name, p.call, err, p.response.Bytes())
		}
	}
	return results, nil
}

// prepare prepares the nth call of a job.
func (c *contender) prepare(ctx context.Context, n int, one call) (preparedCall, error) {
	h := c.hosts[n%len(c.hosts)]
	p := preparedCall{call: one, response: c.responseBuffer(n, one.size)}
	if one.through == commandLine {
		args := append([]string{"--api", h.rpc}, one.args...)
		if c.isKubo() {
			args = append([]string{"--api", itest.Multiaddr(h.rpc)}, one.kuboArgs...)
		}
		p.command = exec.CommandContext(ctx, c.program, args...)
		p.command.Env, p.command.Stdout = []string{"HOME=" + c.home}, p.response
		return p, nil
	}
	base := map[entryPoint]string{privateAPI: h.rpc, gatewayAPI: h.gateway, s3API: h.s3}[one.through]
	r, err := http.NewRequest(one.method, base+one.target, bytes.NewReader(one.body))
	if err != nil {
		return p, err
	}
	if one.header != nil {
		r.Header = one.header.Clone()
	}
	if one.through == s3API {
		const unsigned = "UNSIGNED-PAYLOAD"
		bucket, _, _ := strings.Cut(one.target[1:], "/")
		r.Header.Set("X-Amz-Content-Sha256", unsigned)
		err = v4.NewSigner().SignHTTP(ctx, c.s3Keys[bucket], r, unsigned, "s3", "us-east-1", time.Now())
	}
	head := bytes.NewBuffer(fmt.Appendf(nil, "%s %s HTTP/1.1\r\nHost: %s\r\nContent-Length: %d\r\n",
		one.method, one.target, r.URL.Host, len(one.body)))
	err = errors.Join(err, r.Header.Write(head))
	p.address, p.head = r.URL.Host, append(head.Bytes(), "\r\n"...)
	return p, err
}

// responseBuffer returns the empty buffer of a job's nth call. Its pages are mapped, and have room
// for an archive of size bytes.
func (c *contender) responseBuffer(n, size int) *bytes.Buffer {
	if n == len(c.responses) {
		c.responses = append(c.responses, new(bytes.Buffer))
	}
	buffer := c.responses[n]
	buffer.Reset()
	if room := size + size/100 + 4096; buffer.Cap() < room {
		buffer.Grow(room)
		clear(buffer.AvailableBuffer()[:room])
	}
	return buffer
}

// connections are the persistent connections of one client, by address.
type connections map[string]*rawClient

func (c connections) to(address string) (server *rawClient, err error) {
	if server = c[address]; server == nil {
		if server, err = dialRaw(address, readBuffer); err == nil {
			c[address] = server
		}
	}
	return server, err
}

func (c connections) close() {
	for _, server := range c {
		server.conn.Close()
	}
}

// send makes a call, and fills its buffer with the response.
func (c connections) send(p *preparedCall) error {
	if p.command != nil {
		var messages bytes.Buffer
		p.command.Stderr = &messages
		if err := p.command.Run(); err != nil {
			return fmt.Errorf("%w: %s", err, messages.Bytes())
		}
		return nil
	}
	server, err := c.to(p.address)
	if err != nil {
		return err
	}
	written := make(chan error, 1)
	write := func() {
		_, err := (&net.Buffers{p.head, p.body}).WriteTo(server.conn)
		written <- err
	}
	if len(p.body) > 4*smallFileSize {
		go write() // the response may begin before the request has ended
	} else {
		write()
	}
	closed, err := server.receive(p.response)
	if closed || err != nil {
		server.conn.Close() // also ends the write
		delete(c, p.address)
	}
	return errors.Join(err, <-written)
}

// receive reads a response of any kind, and reports whether the server closes the connection.
func (c *rawClient) receive(body *bytes.Buffer) (closed bool, err error) {
	resp, err := http.ReadResponse(c.in, nil)
	if err != nil {
		return false, err
	}
	defer resp.Body.Close()
	if _, err := body.ReadFrom(resp.Body); err != nil {
		return false, err
	}
	if late := resp.Trailer.Get("X-Stream-Error"); resp.StatusCode/100 != 2 || late != "" {
		return false, fmt.Errorf("%w %d: %.300s%s", errStatus, resp.StatusCode, body.Bytes(), late)
	}
	return resp.Close, nil
}
