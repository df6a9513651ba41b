package fault

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"

	cmds "github.com/ipfs/go-ipfs-cmds"
)

// WriteKubo sends a command's error in kubo's form. It removes the headers of a stream.
func WriteKubo(w http.ResponseWriter, status int, err error) {
	for _, name := range []string{StreamError, "X-Chunked-Output", "X-Stream-Output"} {
		w.Header().Del(name)
	}
	if status == http.StatusServiceUnavailable {
		w.Header().Set("Retry-After", RetryAfter)
	}
	code := cmds.ErrNormal
	if status == http.StatusBadRequest {
		code = cmds.ErrClient
	}
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	// The client is gone if this fails.
	_ = json.NewEncoder(w).Encode(cmds.Errorf(code, "%s", err))
}

// KuboOf returns the error in a failed response of the RPC API or the REST API.
func KuboOf(resp *http.Response) error {
	const most = 64 << 10
	body, err := io.ReadAll(io.LimitReader(resp.Body, most))
	if err != nil {
		return fmt.Errorf("read its answer: %w", err)
	}
	var failure struct{ Message string } // matches "message" too
	if json.Unmarshal(body, &failure) == nil && failure.Message != "" {
		return With(resp.StatusCode, errors.New(failure.Message))
	}
	return With(resp.StatusCode, fmt.Errorf("it answers %s: %s", resp.Status, bytes.TrimSpace(body)))
}
