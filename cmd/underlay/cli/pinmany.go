package cli

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"

	"github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/client"
	"github.com/underlay/underlay/feature/moves/pinlist"
	"github.com/underlay/underlay/internal/human"
	"github.com/underlay/underlay/internal/parse"
	"github.com/underlay/underlay/internal/weburl"
)

// change is a line of a bulk request.
type change struct {
	Op  string `json:"op"`
	Cid string `json:"cid"`
	api.PinOptions
}

// changeMany pins or unpins the CIDs from standard input. A fault of the whole list, such as a
// missing page, changes nothing. After a failed line it continues, and returns an error at the end.
func changeMany(ctx context.Context, s *session, op string, query url.Values, wait bool) error {
	if wait {
		return usagef("--wait cannot be used with -; \"underlay pin ls --status\" shows the progress")
	}
	template := change{Op: op}
	if err := template.FromQuery(query); err != nil {
		return UsageError{err}
	}
	list, err := readWholeList(s)
	if err != nil {
		return err
	}
	body, writer := io.Pipe()
	var faults []client.BulkResult
	read := make(chan error, 1)
	go func() { // ends when body is closed
		defer writer.Close()
		var err error
		faults, err = writeChanges(writer, bytes.NewReader(list), template)
		read <- err
	}()
	defer body.Close()
	done, failed := 0, 0
	show := func(result client.BulkResult) error {
		done++
		s.bar.show(op+"ning", uint64(done), 0, human.Plural(done, "CID"))
		if result.Error != "" {
			failed++
			s.bar.hide()
			fmt.Fprintln(s.Stderr, "underlay:", joined(fmt.Sprintf("line %d:", result.Line), result.Cid,
				printable(result.Error)))
		}
		switch {
		case s.json:
			return s.object(result)
		case result.Error == "":
			s.printf("%s", result.Cid)
		}
		return nil
	}
	if err := s.api.Bulk(ctx, body, show); err != nil {
		return err
	}
	_ = body.Close() // never fails
	err = <-read
	for _, fault := range faults {
		err = errors.Join(err, show(fault))
	}
	if err == nil && failed > 0 {
		err = fmt.Errorf("%d of %s failed", failed, human.Plural(done, "line"))
	}
	return err
}

// readWholeList returns the list on standard input after it has checked it and shown its notes.
func readWholeList(s *session) ([]byte, error) {
	list, err := io.ReadAll(s.Stdin)
	if err != nil {
		return nil, fmt.Errorf("read standard input: %w", err)
	}
	notes, err := pinlist.ReadWithNotes(bytes.NewReader(list), api.PinOptions{},
		func(pinlist.Entry) error { return nil })
	if err != nil {
		return nil, fmt.Errorf("nothing was changed: %s", printable(err.Error()))
	}
	for _, note := range notes {
		s.note("%s", printable(note))
	}
	return list, nil
}

// writeChanges writes a change for each entry of a list, on the line with the entry's number. It
// returns the invalid entries in faults.
func writeChanges(w io.Writer, in io.Reader,
	template change) (faults []client.BulkResult, err error) {
	buffered := bufio.NewWriter(w)
	written := 0
	out := json.NewEncoder(buffered)
	err = pinlist.Read(in, template.PinOptions, func(e pinlist.Entry) error {
		if template.Op == "unpin" && pinlist.InOption(e.Err) {
			e.Err, e.PinOptions = nil, template.PinOptions
		}
		if e.Cid == "" && e.Err == nil {
			e.Err = fmt.Errorf("%s is a CAR file; use \"underlay adopt\"", weburl.URL(e.CAR))
		}
		if e.Err != nil {
			faults = append(faults,
				client.BulkResult{Line: e.Number, Status: http.StatusBadRequest, Error: e.Err.Error()})
			return nil
		}
		if c, err := parse.CID(e.Cid); err == nil { // otherwise the peer reports the error
			e.Cid = c.String()
		}
		for written++; written < e.Number; written++ {
			_ = buffered.WriteByte('\n') // the next write returns the error
		}
		return out.Encode(change{template.Op, e.Cid, e.PinOptions})
	})
	return faults, errors.Join(err, buffered.Flush())
}
