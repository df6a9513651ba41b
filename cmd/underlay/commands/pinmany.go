package commands

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"net/http"
	"net/url"
	"slices"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/cli"
	"github.com/underlay/underlay/client"
	"github.com/underlay/underlay/feature/moves/pinlist"
	"github.com/underlay/underlay/internal/human"
	"github.com/underlay/underlay/internal/parse"
	"github.com/underlay/underlay/internal/weburl"
)

// bulkChange is one JSON line of a request that pins or unpins many CIDs.
type bulkChange struct {
	Op  string `json:"op"`
	Cid string `json:"cid"`
	clusterapi.PinOptions
	Reset []string `json:"reset,omitempty"`
}

// bulkSender applies lines of bulkChange, and reports the result of each.
type bulkSender func(ctx context.Context, in io.Reader, report func(client.BulkResult) error) error

// ownUnpinSender returns a sender that removes the caller's own claims, with one request for each.
func ownUnpinSender(c *client.Client) bulkSender {
	return func(ctx context.Context, in io.Reader, report func(client.BulkResult) error) error {
		lines := bufio.NewScanner(in)
		lines.Buffer(nil, math.MaxInt) // the reader of the list has limited the lines
		for number := 1; lines.Scan(); number++ {
			if len(lines.Bytes()) == 0 {
				continue
			}
			var change bulkChange
			if err := json.Unmarshal(lines.Bytes(), &change); err != nil {
				return err
			}
			result := client.BulkResult{Line: number, Cid: change.Cid, Status: http.StatusOK}
			switch _, err := c.UnpinOwn(ctx, change.Cid); {
			case cli.IsStatus(err, http.StatusNotFound):
				result.Status, result.Error = http.StatusNotFound, err.Error()
			case cli.IsStatus(err, http.StatusBadRequest):
				result.Status, result.Error = http.StatusBadRequest, err.Error()
			case err != nil:
				return fmt.Errorf("line %d: %w", number, err)
			}
			if err := report(result); err != nil {
				return err
			}
		}
		return lines.Err()
	}
}

// changeMany pins or unpins the CIDs from standard input. After a failed line it continues, and
// returns an error at the end.
func changeMany(ctx context.Context, s *cli.Session, send bulkSender, op string, query url.Values,
	wait bool) error {
	if wait {
		return cli.Usagef("--wait cannot be used with -; \"underlay pin ls --status\" shows the progress")
	}
	template := bulkChange{Op: op, Reset: query["reset"]}
	if err := template.FromQuery(query); err != nil {
		return cli.UsageError{Err: err}
	}
	list, err := checkDocument(s.Stdin)
	if err != nil {
		return fmt.Errorf("nothing was changed: %s", cli.Printable(err.Error()))
	}
	body, writer := io.Pipe()
	var found parseReport
	read := make(chan error, 1)
	go func() { // ends at the end of the input, or when a write finds the request body closed
		defer writer.Close()
		var err error
		found, err = writeChanges(writer, list, template)
		read <- err
	}()
	defer body.Close()
	done, failed := 0, 0
	doing := map[string]string{"amend": "pinning", "unpin": "unpinning"}[op]
	show := func(result client.BulkResult) error {
		done++
		s.Progress.Show(doing, uint64(done), 0, human.Plural(done, "CID"))
		if result.Error != "" {
			failed++
			s.Progress.Hide()
			fmt.Fprintln(s.Stderr, "underlay:",
				cli.JoinWords(fmt.Sprintf("line %d:", result.Line), result.Cid,
					cli.Printable(result.Error)))
		}
		switch {
		case s.JSON:
			return s.PrintJSON(result)
		case result.Error == "":
			s.Printf("%s", result.Cid)
		}
		return nil
	}
	if err := send(ctx, body, show); err != nil {
		return err
	}
	_ = body.Close() // closing a pipe never fails
	err = <-read
	for _, fault := range found.faults {
		err = errors.Join(err, show(fault))
	}
	s.Progress.Hide()
	for _, note := range found.notes {
		s.Note("%s", cli.Printable(note))
	}
	if err == nil && failed > 0 {
		err = fmt.Errorf("%d of %s failed", failed, human.Plural(done, "line"))
	}
	return err
}

// checkDocument reads a list of pins to its end if the list is one JSON document, so that a
// truncated document fails early. Of a line-based list, which may be endless, it reads only the
// first entry. The returned reader yields the whole list.
func checkDocument(in io.Reader) (io.Reader, error) {
	var read bytes.Buffer
	isDocument, errLines := false, errors.New("the list is not a document")
	err := pinlist.Read(io.TeeReader(in, &read), clusterapi.PinOptions{}, func(e pinlist.Entry) error {
		if isDocument = isDocument || e.InArray; !isDocument {
			return errLines
		}
		return nil
	})
	if errors.Is(err, errLines) {
		return io.MultiReader(&read, in), nil
	}
	return &read, err
}

// parseReport has the errors and the notes for the user that result from parsing a list of pins.
type parseReport struct {
	faults []client.BulkResult
	notes  []string
}

// writeChanges writes a JSON line for each valid entry of a list. It pads with blank lines, so that
// the line numbers in the peer's results match the numbers of the entries.
func writeChanges(w io.Writer, in io.Reader, template bulkChange) (found parseReport, err error) {
	buffered := bufio.NewWriter(w)
	written := 0
	out := json.NewEncoder(buffered)
	defaults := template.PinOptions
	// An entry that says "never" ends the expiry of an existing pin; one without an expiry does not.
	unlisted := time.Date(9999, 1, 1, 0, 0, 0, 0, time.UTC)
	defaults.ExpireAt = cmp.Or(defaults.ExpireAt, unlisted)
	found.notes, err = pinlist.ReadWithNotes(in, defaults, func(e pinlist.Entry) error {
		if template.Op == "unpin" && pinlist.IsOptionError(e.Err) {
			e.Err, e.PinOptions = nil, template.PinOptions
		}
		if e.Cid == "" && e.Err == nil {
			e.Err = fmt.Errorf("%s is a CAR file; use \"underlay adopt\"", weburl.URL(e.CAR))
		}
		if e.Err != nil {
			found.faults = append(found.faults,
				client.BulkResult{Line: e.Number, Status: http.StatusBadRequest, Error: e.Err.Error()})
			return nil
		}
		// An invalid CID is sent as it is, and the peer reports it.
		if c, err := parse.CID(e.Cid); err == nil {
			e.Cid = c.String()
		}
		for written++; written < e.Number; written++ {
			_ = buffered.WriteByte('\n') // the buffer keeps a write error, and the next write returns it
		}
		change := bulkChange{template.Op, e.Cid, e.PinOptions, template.Reset}
		if e.ExpireAt.Equal(unlisted) {
			change.ExpireAt = time.Time{}
		} else if e.ExpireAt.IsZero() && change.Op == "amend" {
			change.Reset = append(slices.Clip(change.Reset), "expiry")
		}
		return out.Encode(change)
	})
	return found, errors.Join(err, buffered.Flush())
}
