package peer

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"time"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/internal/httperr"
	"github.com/underlay/underlay/peer/pins/mover"
)

// rebalancePath is where the leader serves rebalances: a POST that streams rebalanceLines.
const rebalancePath = "/node/rebalance"

// rebalanceLine is one JSON line in the response to a rebalance: a transfer, or the final result.
type rebalanceLine struct {
	Transfer *api.Move `json:"transfer,omitempty"`
	Error    string    `json:"error,omitempty"`
	// Status is the HTTP status code of the failure, if Error is set.
	Status int `json:"status,omitempty"`
}

func (p *Peer) openMover(context.Context) error {
	p.moverEnv = mover.NewPeerEnv(mover.PeerOptions{
		Link: p, Consensus: p.consensus, Members: p.members, Policy: p.pinset.Policy,
		Holdings: p.holdings, Reconciler: p.reconciler, Node: p.localPins, Maintainer: p.maintainer,
		LostAfter: func() time.Duration { return p.tuning.Load().RepinAfter },
	})
	p.mover = mover.New(p.moverEnv, p.logger)
	p.Handle("POST "+rebalancePath, http.HandlerFunc(p.serveRebalance))
	return nil
}

// transfers returns the progress of the transfers of pins if this peer leads, and otherwise nil.
func (p *Peer) transfers() *api.Transfers {
	if !p.consensus.Leads() {
		return nil
	}
	return p.mover.Status()
}

// MoverExhausted is [mover.Mover.CannotRepair]. Only the leader may call it.
func (p *Peer) MoverExhausted(since time.Time) bool { return p.mover.CannotRepair(since) }

// TransferTotals counts the changes of holders that this peer has made as the leader.
func (p *Peer) TransferTotals() mover.Totals { return p.mover.Totals() }

// Rebalance asks the leader to even out the members' disk usage now, see [mover.Mover.Rebalance].
func (a API) Rebalance(ctx context.Context, dry bool, each func(api.Move) error) error {
	p := a.peer
	// The barrier waits until there is a leader to send the request to.
	if err := p.consensus.Barrier(ctx); err != nil {
		return fmt.Errorf("rebalance: %w", err)
	}
	target := "http://" + p.consensus.Status().Leader.String() + rebalancePath + "?dry=" +
		strconv.FormatBool(dry)
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, target, nil)
	if err != nil {
		return fmt.Errorf("rebalance: %w", err)
	}
	response, err := p.Transport().RoundTrip(request)
	if err != nil {
		return httperr.With(http.StatusServiceUnavailable,
			fmt.Errorf("ask the leader to rebalance: %w", err))
	}
	defer response.Body.Close()
	return readRebalance(response.Body, each)
}

func readRebalance(body io.Reader, each func(api.Move) error) error {
	for lines := json.NewDecoder(body); ; {
		var line rebalanceLine
		if err := lines.Decode(&line); err != nil {
			return httperr.With(http.StatusServiceUnavailable,
				fmt.Errorf("the leader has stopped the rebalance: %w; call again to continue", err))
		}
		switch {
		case line.Error != "":
			return httperr.With(line.Status, errors.New(line.Error))
		case line.Transfer == nil:
			return nil
		}
		if err := each(*line.Transfer); err != nil {
			return err
		}
	}
}

func (p *Peer) serveRebalance(w http.ResponseWriter, r *http.Request) {
	lines := json.NewEncoder(w)
	send := func(line rebalanceLine) error {
		if err := lines.Encode(line); err != nil {
			return err
		}
		return http.NewResponseController(w).Flush()
	}
	err := p.adoptCopies(r.Context())
	if err == nil {
		err = p.mover.Rebalance(r.Context(), p.consensus.Leads, r.URL.Query().Get("dry") == "true",
			func(transfer api.Move) error { return send(rebalanceLine{Transfer: &transfer}) })
	}
	var last rebalanceLine
	if err != nil {
		last = rebalanceLine{Error: "rebalance: " + err.Error(), Status: httperr.Status(err)}
	}
	// If the final line cannot be sent, the requesting member has disconnected, so nobody can be told.
	_ = send(last)
}
