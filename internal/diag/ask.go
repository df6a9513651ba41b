package diag

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	"github.com/underlay/underlay/internal/request"
)

// askTimeout is how long the process's own API may take to respond. Without a leader, some
// requests never return.
const askTimeout = 5 * time.Second

// Ask returns a part with a handler's response to a request line, such as "GET /health". The
// headers are pairs.
func Ask(name string, h http.Handler, line string, headers ...string) Part {
	method, url, _ := strings.Cut(line, " ")
	return Part{name, func(ctx context.Context, w io.Writer) error {
		r, err := http.NewRequestWithContext(ctx, method, url, nil)
		if err != nil {
			return err
		}
		r.RequestURI, r.RemoteAddr, r.Host = url, "127.0.0.1:0", "127.0.0.1"
		for i := 0; i+1 < len(headers); i += 2 {
			r.Header.Set(headers[i], headers[i+1])
		}
		a := request.Record(h, r)
		if _, err := a.Body.WriteTo(w); err != nil {
			return err
		}
		switch {
		case a.Status == http.StatusNotFound:
			return errors.New("there is no such route")
		case a.Status >= 400:
			return fmt.Errorf("%s: status %d", line, a.Status)
		}
		return ctx.Err()
	}, askTimeout}
}
