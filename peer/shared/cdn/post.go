package cdn

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	"github.com/underlay/underlay/internal/textfile"
	"github.com/underlay/underlay/internal/weburl"
)

const (
	callTimeout      = 30 * time.Second
	maxResponseBytes = 64 << 10
)

// post sends JSON with the bearer token in a file, if one is named. It follows no redirect, and
// returns as much of the response's body as has arrived.
func post(ctx context.Context, url, tokenFile string, body any) (*http.Response, []byte, error) {
	encoded, err := json.Marshal(body)
	if err != nil {
		return nil, nil, fmt.Errorf("encode a purge: %w", err)
	}
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, url, bytes.NewReader(encoded))
	if err != nil {
		return nil, nil, weburl.RedactError(err)
	}
	req.Header.Set("Content-Type", "application/json")
	if tokenFile != "" {
		token, err := textfile.Read(tokenFile)
		if err != nil {
			return nil, nil, fmt.Errorf("read the token: %w", err)
		}
		req.Header.Set("Authorization", "Bearer "+strings.TrimSpace(string(token)))
	}
	// Calls are rare, so no connection stays open.
	transport := &http.Transport{Proxy: http.ProxyFromEnvironment, DisableKeepAlives: true}
	resp, err := transport.RoundTrip(req)
	if err != nil {
		return nil, nil, weburl.RedactError(err)
	}
	defer resp.Body.Close()
	response, _ := io.ReadAll(io.LimitReader(resp.Body, maxResponseBytes)) // the status may be enough
	return resp, response, nil
}
