package restore

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/internal/human"
	"github.com/underlay/underlay/peer/pins/backup"
)

// This file restores the claims that the cluster lacks, which undoes a mass unpin.

// CheckMissing returns an error if a request for the missing claims must not start. It reads no
// backup.
func CheckMissing(r Request) error {
	if r.Force || r.PinsOnly || r.Only != (api.RestorePart{Missing: true}) {
		return refuse(http.StatusBadRequest, "a restore of the missing pins takes neither force, "+
			"pins-only nor another selection")
	}
	return nil
}

// missingPins selects the claims of a backup that the cluster lacks.
type missingPins struct {
	*job
	exists  map[string]bool // for each account that was looked up
	orphans map[string]int  // the skipped claims of each absent account
	sharded int             // the skipped roots of sharded content
}

// copyMissing commits the missing claims. It never replaces a claim, not even a concurrent one.
func (j *job) copyMissing(ctx context.Context) error {
	m := missingPins{job: j, exists: make(map[string]bool), orphans: make(map[string]int)}
	merge := j.mergePins(ctx, func(c commit) error { return c(ctx) })
	defer merge.current.stop()
	_, err := backup.Read(j.Open(), backup.Visitor{Verified: true, Pin: func(saved backup.Pin) error {
		owners, err := m.missingOwners(ctx, saved)
		if err != nil || len(owners) == 0 {
			return err
		}
		pin, _ := withClaimsOf(saved, func(owner string) bool { return owners[owner] })
		return merge.add(pin)
	}})
	if err != nil {
		return err
	}
	j.result.Warning = m.warning()
	return merge.end()
}

// missingOwners returns the owners whose claims on a saved pin come back.
func (m *missingPins) missingOwners(ctx context.Context,
	saved backup.Pin) (map[string]bool, error) {
	current, err := m.State.Local().Entry(ctx, saved.Cid)
	if err != nil {
		return nil, err
	}
	owners := make(map[string]bool)
	for _, c := range claimsOf(saved) {
		if authz.IsResource(c.Owner) || !m.isUnexpired(c) || current.PinOf(c.Owner).Defined() {
			continue
		}
		if _, known := m.exists[c.Owner]; !known {
			if m.exists[c.Owner], err = m.hasAccount(ctx, c.Owner); err != nil {
				return nil, err
			}
		}
		switch {
		case !m.exists[c.Owner]:
			m.orphans[c.Owner]++
		case saved.Type == clusterapi.DataType:
			owners[c.Owner] = true
		case saved.Type == clusterapi.MetaType:
			m.sharded++
		}
	}
	return owners, nil
}

// warning names the missing pins that did not come back.
func (m *missingPins) warning() string {
	var skipped []string
	for i, account := range slices.Sorted(maps.Keys(m.orphans)) {
		if i == maxExamples {
			skipped = append(skipped, "the pins of "+human.Plural(len(m.orphans)-i, "other absent account"))
			break
		}
		skipped = append(skipped, fmt.Sprintf("%s of the absent account %q",
			human.Plural(m.orphans[account], "pin"), account))
	}
	if m.sharded > 0 {
		skipped = append(skipped, human.Plural(m.sharded, "sharded pin"))
	}
	if len(skipped) == 0 {
		return ""
	}
	return "only a restore of the whole backup brings back " + strings.Join(skipped, ", ")
}
