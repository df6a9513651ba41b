package jobs

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
)

// Problems is the file with all problems of an attempt, as JSON lines. The record of a job holds
// only the first few. Any goroutine may use it.
type Problems struct {
	mu     sync.Mutex
	file   *os.File
	failed error // the error of the first failed write
}

func createProblems(path string) (*Problems, error) {
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return nil, fmt.Errorf("create the list of problems: %w", err)
	}
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return nil, fmt.Errorf("create the list of problems: %w", err)
	}
	return &Problems{file: file}, nil
}

// Add appends a problem to the file. A write error is kept, and fails the attempt when it ends.
func (p *Problems) Add(problem any) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.failed == nil {
		p.failed = json.NewEncoder(p.file).Encode(problem)
	}
}

func (p *Problems) close() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if err := errors.Join(p.failed, p.file.Close()); err != nil {
		return fmt.Errorf("write the list of problems: %w", err)
	}
	return nil
}
