// Package diag writes a diagnostic report on a running process: one archive without the process's
// secrets.
//
// If a part fails or takes too long, faults.txt names it with the reason, and the report has the
// other parts. Known secrets are removed from all parts.
//
// Start reading at [Report].
package diag

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"
	"time"

	"github.com/underlay/underlay/internal/request"
)

// faultsFile lists the parts that failed. It always exists and is the last file.
const faultsFile = "faults.txt"

// Part is a file of a report.
type Part struct {
	Name  string
	Write func(context.Context, io.Writer) error
	// Timeout is the timeout of Write.
	Timeout time.Duration
}

// Report is the content of an archive.
type Report struct {
	Name    string // name of the directory in the archive
	Parts   []Part
	Secrets []string // strings to redact
}

// WriteTo creates all parts in parallel. Then it writes them in order, as a gzipped tar archive.
func (r Report) WriteTo(ctx context.Context, w io.Writer) error {
	contents := make([]bytes.Buffer, len(r.Parts))
	faults := make([]error, len(r.Parts))
	var making sync.WaitGroup
	for i, part := range r.Parts {
		making.Go(func() {
			ctx, cancel := context.WithTimeout(ctx, part.Timeout)
			defer cancel()
			faults[i] = request.Run(ctx, func() error { return part.Write(ctx, &contents[i]) })
		})
	}
	making.Wait()
	var failed strings.Builder
	zipped := gzip.NewWriter(w)
	archive := tar.NewWriter(zipped)
	hide := r.redactor()
	add := func(name, content string) error {
		content = hide.Replace(content)
		err := archive.WriteHeader(&tar.Header{Name: r.Name + "/" + name, Mode: 0o600,
			Size: int64(len(content)), ModTime: time.Now()})
		if err == nil {
			_, err = io.WriteString(archive, content)
		}
		return err
	}
	for i, part := range r.Parts {
		if faults[i] != nil {
			fmt.Fprintf(&failed, "%s: %v\n", part.Name, faults[i])
		}
		if err := add(part.Name, contents[i].String()); err != nil {
			return fmt.Errorf("write report: %w", err)
		}
		contents[i].Reset()
	}
	if err := add(faultsFile, failed.String()); err != nil {
		return fmt.Errorf("write report: %w", err)
	}
	if err := archive.Close(); err != nil {
		return fmt.Errorf("write report: %w", err)
	}
	if err := zipped.Close(); err != nil {
		return fmt.Errorf("write report: %w", err)
	}
	return nil
}

// redactor returns a replacer for the secrets. It ignores very short ones, which would match
// everywhere.
func (r Report) redactor() *strings.Replacer {
	const shortest = 6
	var pairs []string
	for _, s := range r.Secrets {
		s = strings.TrimSpace(s)
		if len(s) >= shortest {
			pairs = append(pairs, s, "[redacted]")
		}
	}
	return strings.NewReplacer(pairs...)
}

// Check reads an archive to its end and returns its file count. A truncated archive is an error.
func Check(r io.Reader) (files int, err error) {
	zipped, err := gzip.NewReader(r)
	if err != nil {
		return 0, fmt.Errorf("read report: %w", err)
	}
	archive := tar.NewReader(zipped)
	last := ""
	for {
		header, err := archive.Next()
		if err == io.EOF {
			break
		}
		if err != nil {
			return files, fmt.Errorf("read report: %w", err)
		}
		files++
		last = header.Name
	}
	if _, err := io.Copy(io.Discard, zipped); err != nil { // the checksum is at the end
		return files, fmt.Errorf("read report: %w", err)
	}
	if !strings.HasSuffix(last, "/"+faultsFile) {
		return files, errors.New("read report: it is incomplete")
	}
	return files, nil
}
