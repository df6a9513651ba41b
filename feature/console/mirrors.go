package console

import (
	"net/http"
	"net/url"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/internal/human"
	"github.com/underlay/underlay/internal/parse"
)

// mirrorCard is the input of the template for one mirror.
type mirrorCard struct {
	api.Mirror
	Totals    string
	Share     bar
	NoteLines []string
	Open      string // the URL of the root at the gateway; empty if the source has no root
	Pieces    string // the URL of the list of pieces; empty if the user is a tenant
}

// mirrorCards returns the mirrors that the user may see. It does not wait for the leader.
func mirrorCards(c *call) (cards []mirrorCard) {
	local := *c
	local.ctx = consensus.WithStale(c.ctx)
	var all []api.Mirror
	// After an error the page has no cards. An alert names any unreadable mirror.
	_ = local.callAPI(http.MethodGet, "/mirrors", nil, &all)
	for _, m := range all {
		card := mirrorCard{Mirror: m, Totals: human.MirrorTotals(m),
			Share: bar{Percent: human.MirrorPercent(m)}, NoteLines: human.MirrorNotes(m)}
		if m.Root != "" {
			card.Open = c.Gateway() + "/ipfs/" + url.PathEscape(m.Root)
		}
		if !c.isTenant() {
			card.Pieces = pinSearch{Name: parse.PiecePrefix(m.Name)}.url()
		}
		cards = append(cards, card)
	}
	return cards
}

// Mirror returns the name of the mirror whose pieces the search asks for, or "".
func (s pinSearch) Mirror() string {
	name, _ := parse.MirrorOfPiece(s.Name)
	return name
}
