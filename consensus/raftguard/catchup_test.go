package raftguard

import (
	"fmt"
	"slices"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/underlay/underlay/test/testkit"
)

func TestLargeAppendIsSentInParts(t *testing.T) {
	req := &raft.AppendEntriesRequest{PrevLogEntry: 10, PrevLogTerm: 1, LeaderCommitIndex: 20}
	for i, size := range []int{MaxAppendBytes / 2, MaxAppendBytes / 2, 2 * MaxAppendBytes, 1, 1} {
		req.Entries = append(req.Entries,
			&raft.Log{Index: uint64(11 + i), Term: uint64(2 + i), Data: make([]byte, size)})
	}
	all := []string{"2 after 10/1, commit 12", "1 after 12/3, commit 13", "2 after 13/4, commit 20"}
	for accepted := range len(all) + 1 {
		var parts []string
		var resp raft.AppendEntriesResponse
		testkit.Must(t, appendInParts(req, &resp,
			func(part *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
				resp.Success = len(parts) < accepted
				parts = append(parts, fmt.Sprintf("%d after %d/%d, commit %d", len(part.Entries),
					part.PrevLogEntry, part.PrevLogTerm, part.LeaderCommitIndex))
				return nil
			}))
		want := all[:min(accepted+1, len(all))]
		if !slices.Equal(parts, want) || resp.Success != (accepted == len(all)) {
			t.Errorf("with %d accepted parts: sent %q, want %q; success: %t", accepted, parts, want,
				resp.Success)
		}
	}
}
