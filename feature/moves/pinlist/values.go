package pinlist

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/internal/human"
	"github.com/underlay/underlay/internal/parse"
)

// This file has the setters that fieldRules lists. They never get an empty field.

func setCID(it *item, f field) error {
	switch text := strings.TrimSpace(f.text); {
	case f.isRaw:
		return errDropped
	case inWords(f.name, looseCIDNames) && locatesCAR(text):
		it.CAR = text
	default:
		it.Cid = text
	}
	return nil
}

func setName(it *item, f field) error { return f.textTo(&it.Name) }

// noValue has the words that databases and people write in an empty cell.
const noValue = `- null none nan nat n/a \n`

// setDeleted reads a flag, or the date of a deletion in any form.
func setDeleted(it *item, f field) error {
	switch word := f.word(); {
	case inWords(word, "false no 0 "+noValue) || strings.HasPrefix(word, "0001-01-01"):
	case inWords(word, "true yes") || strings.ContainsAny(word, "123456789"):
		it.skip = skipDeleted
	default:
		return fmt.Errorf("%s: %.40q is neither a date nor true or false", f.label, f.text)
	}
	return nil
}

// goneStatuses mean that the owner no longer wants a pin.
const goneStatuses = "unpinned unpinning unpin_queued unpin_error deleted removed gc"

// setStatus keeps a pin that is queued or has failed, because its owner still asks for it.
func setStatus(it *item, f field) error {
	switch word := f.word(); {
	case f.isRaw:
		return errDropped
	case inWords(word, goneStatuses):
		it.skip = skipDeleted
	case word != "pinned":
		it.warning = "because the source has a status other than pinned"
	}
	return nil
}

// setPeerStatuses reads the status of a pin on each peer of an IPFS Cluster.
func setPeerStatuses(it *item, f field) error {
	var peers map[string]struct {
		Status string `json:"Status"`
	}
	if err := f.decode(&peers); err != nil {
		return err
	}
	var statuses []string
	for _, p := range peers {
		statuses = append(statuses, p.Status)
	}
	it.setStatuses(statuses)
	return nil
}

// setStatuses skips a CID that no peer of an IPFS Cluster is meant to hold.
func (it *item) setStatuses(statuses []string) {
	it.notes.add(noteStatus)
	gone, wanted := false, false
	for _, status := range statuses {
		status = strings.ToLower(status)
		isGone := inWords(status, goneStatuses)
		gone = gone || isGone
		wanted = wanted || !isGone && status != "remote"
	}
	if gone && !wanted {
		it.skip = skipDeleted
	}
}

func setDepth(it *item, f field) error {
	if f.word() == "0" {
		it.Mode = clusterapi.PinModeDirect
	}
	return nil
}

func setMode(it *item, f field) error {
	switch word := f.word(); {
	case inWords(word, "recursive direct indirect"):
		return setType(it, f)
	case len(word) >= len("644") && strings.Trim(word, "01234567") == "": // a file mode, in `ipfs add`
		return errDropped
	}
	return fmt.Errorf("the mode %.40q is neither recursive nor direct", f.text)
}

// setType reads the types of kubo and of IPFS Cluster. Services put media types there.
func setType(it *item, f field) error {
	switch word := f.word(); {
	case word == clusterapi.DataType.String():
	case word == "recursive", word == clusterapi.MetaType.String(): // the root of shards
		it.Mode = clusterapi.PinModeRecursive
	case word == "direct":
		it.Mode = clusterapi.PinModeDirect
	case word == "indirect", strings.HasPrefix(word, "indirect through "):
		it.skip = skipIndirect
	case word == clusterapi.ShardType.String(), word == clusterapi.ClusterDAGType.String():
		it.skip = skipShard
	default:
		return errDropped
	}
	return nil
}

func setCopies(it *item, f field) error {
	if f.integerText() == "0" { // the default
		return nil
	}
	low, high, err := human.ParseCopies(fmt.Sprintf("%.40s", f.integerText()))
	if err != nil {
		return fmt.Errorf("%s: %w", f.label, err)
	}
	it.ReplicationFactorMin, it.ReplicationFactorMax = low, high
	return nil
}

func number(set func(*item, int)) func(*item, field) error {
	return func(it *item, f field) error {
		n, err := strconv.Atoi(f.integerText())
		if err != nil {
			return fmt.Errorf("%s must be a whole number", f.label)
		}
		set(it, n)
		return nil
	}
}

func setExpiry(it *item, f field) error {
	switch word := f.word(); {
	case inWords(word, "never ∞ 0 "+noValue):
		it.ExpireAt = time.Time{}
		return nil
	case word == "now", strings.HasPrefix(word, "in "):
		return fmt.Errorf("%s: %.40q is rounded, and counts from an unknown time; use the output of "+
			"\"pin ls --json\", or write the date", f.label, f.text)
	}
	at, err := timeOf(f.word())
	if err != nil {
		return fmt.Errorf("%s: %.40q %w", f.label, f.text, err)
	}
	it.ExpireAt = at
	return nil
}

// setTimestamp drops a date that it cannot read, because no content depends on it.
func setTimestamp(it *item, f field) error {
	at, err := timeOf(f.word())
	if errors.Is(err, errNoTime) {
		return errDropped
	}
	if err != nil {
		it.notes.count("dropped the date of %s, because it "+err.Error(), it.Entry)
		return nil
	}
	it.Timestamp = at
	return nil
}

// setMetadata reads an object, which a table has as JSON in a cell.
func setMetadata(it *item, f field) error {
	var values map[string]json.RawMessage
	if parse.CheckJSONDepth(f.text) != nil || f.decode(&values) != nil {
		return errDropped
	}
	it.AddMetadata(values)
	return nil
}

// AddMetadata adds JSON values. Those that are not strings are stored as JSON.
func (e *Entry) AddMetadata(more map[string]json.RawMessage) {
	if len(more) == 0 {
		return
	}
	e.Metadata = maps.Collect(maps.All(e.Metadata)) // the defaults are shared
	for key, raw := range more {
		var text string
		if raw[0] != '"' || json.Unmarshal(raw, &text) != nil {
			var compact bytes.Buffer
			_ = json.Compact(&compact, raw) // raw is valid JSON
			text = compact.String()
		}
		e.Metadata[key] = text
	}
}

// ids returns the function for a list of peer IDs or addresses.
func ids(target func(*item) any) func(*item, field) error {
	return func(it *item, f field) error {
		var texts []string
		if err := f.decode(&texts); err != nil {
			return err
		}
		for _, text := range texts {
			if err := parse.CheckIDLength(text); err != nil {
				return fmt.Errorf("%s: %w", f.label, err)
			}
		}
		// The decoder reuses a slice, and the defaults are shared.
		it.Origins, it.UserAllocations = slices.Clone(it.Origins), slices.Clone(it.UserAllocations)
		return f.decode(target(it))
	}
}

func setUpdate(it *item, f field) error {
	c, err := parse.CID(f.text)
	if err != nil {
		return fmt.Errorf("%s: %w", f.label, cmp.Or(parse.CheckIDLength(f.text), notCID(f.text)))
	}
	it.PinUpdate = clusterapi.NewCid(c)
	return nil
}
