package peer

import (
	"context"
	"time"

	wire "github.com/underlay/underlay/api"
	"github.com/underlay/underlay/internal/complaint"
	"github.com/underlay/underlay/internal/pause"
	"github.com/underlay/underlay/peer/outages"
)

// outageInterval is the interval of the checks for absent members.
const outageInterval = time.Second

func (p *Peer) openOutages(context.Context) (err error) {
	p.outages, err = outages.Open(p.dir.Outages(), p.ID().String(), time.Now())
	return err
}

// Outages lists the absences of members that this peer remembers.
func (p *Peer) Outages(context.Context) ([]wire.Outage, error) { return p.outages.All(), nil }

// watchOutages records absent members until ctx ends.
func (p *Peer) watchOutages(ctx context.Context) error {
	unsaved := complaint.Complaint{Logger: p.logger, Fails: "cannot save the outage log",
		Works: "the outage log is saved again"}
	for pause.For(ctx, outageInterval) {
		members, err := p.consensus.Peers(ctx)
		if err != nil {
			continue // outside a cluster
		}
		var away []string
		for _, id := range members {
			if !p.others.Connected(id) {
				away = append(away, id.String())
			}
		}
		if p.consensus.Status().Leader == "" {
			away = append(away, "")
		}
		unsaved.Note(p.outages.Note(time.Now(), away))
	}
	return nil
}
