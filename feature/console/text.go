package console

import (
	"fmt"
	"html/template"
	"slices"
	"strconv"
	"strings"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/internal/human"
)

// functions are the functions that templates can call.
func functions(a assets) template.FuncMap {
	return template.FuncMap{
		"asset":       a.url,
		"icon":        icon,
		"dict":        dict,
		"number":      func(n int) string { return count(uint64(n)) },
		"count":       count,
		"plural":      plural,
		"size":        human.Size,
		"sizeOf":      sizeOf,
		"atLeast":     human.SizeAtLeast,
		"volunteer":   human.IsLoneVolunteer,
		"furtherLoss": human.FurtherLoss,
		"ago":         human.Ago,
		"within":      human.Until,
		"readers":     human.OtherReaders,
		"span":        human.Duration,
		"utc":         func(t time.Time) string { return t.UTC().Format(time.DateTime + " UTC") },
		"short":       short,
		"start":       start,
		"tail":        tail,
		"name":        human.Visible,
		"sentence":    sentence,
		"user":        userText,
		"author":      authorText,
		"rights":      rightsText,
		"quotas":      quotasOf,
		"disk":        newDiskData,
		"fill":        human.DiskUsage,
		"drain":       drainText,
		"transfers":   human.Transfers,
		"backup":      human.Backup,
		"snapshot":    human.Snapshot,
		"public":      human.PublicReachability,
		"allowances":  human.Allowances,
		"cold":        human.Cold,
		"oneBucket":   human.OneBucket,
		"move":        human.Move,
		"state":       stateOf,
		"replication": replication,
		"copies":      copiesOptions,
		"has":         slices.Contains[[]string],
	}
}

// count formats a number with thin spaces between thousands.
func count(n uint64) string {
	digits := strconv.FormatUint(n, 10)
	var b strings.Builder
	for i, d := range digits {
		if i > 0 && (len(digits)-i)%3 == 0 {
			b.WriteRune('\u202f')
		}
		b.WriteRune(d)
	}
	return b.String()
}

// plural formats a number with a noun.
func plural(n int, one, many string) string {
	if n == 1 {
		return "1 " + one
	}
	return count(uint64(n)) + " " + many
}

// cidEnd is the number of trailing characters that an abbreviated CID keeps. The end tells CIDs
// apart, because many begin alike.
const cidEnd = 6

// short abbreviates a CID: bafkre…4s52zy.
func short(cid string) string {
	if len(cid) < 16 {
		return cid
	}
	return cid[:6] + "…" + tail(cid)
}

// start returns a CID without its last cidEnd characters. Lists truncate this part if the CID does
// not fit.
func start(cid string) string { return cid[:len(cid)-len(tail(cid))] }
func tail(cid string) string  { return cid[max(0, len(cid)-cidEnd):] }

// nameOr returns the name of a pin, or its short CID if it has none.
func nameOr(name string, c clusterapi.Cid) string {
	if name == "" {
		return short(c.String())
	}
	return human.Visible(name)
}

// dict builds a map from alternating keys and values, as the input of a nested template.
func dict(pairs ...any) map[string]any {
	d := make(map[string]any)
	for pair := range slices.Chunk(pairs, 2) {
		d[fmt.Sprint(pair[0])] = pair[1]
	}
	return d
}

// sentence turns an error text into a sentence, with a capital letter and a full stop. A CID or a
// name at its start keeps its spelling.
func sentence(text string) string {
	word, _, _ := strings.Cut(text, " ")
	if _, err := clusterapi.DecodeCid(word); err != nil && word != "" &&
		strings.Trim(word, "abcdefghijklmnopqrstuvwxyz,") == "" {
		text = strings.ToUpper(text[:1]) + text[1:]
	}
	if strings.HasSuffix(text, ".") {
		return text
	}
	return text + "."
}
