package moves

import (
	"fmt"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/internal/httperr"
	"github.com/underlay/underlay/test/testkit"
)

func isSecuring(s api.MoveStatus) bool { return s.State == api.MoveSecuring }

// A stop ends a move that waits for content, drops its credentials, and lets the next one run.
func TestStop(t *testing.T) {
	t.Parallel()
	r, absent := newRig(t), testkit.BlockCID("nowhere")
	stuck := api.MoveRequest{List: absent, Patience: "1h", Token: "secret"}
	id := r.start(t, stuck)
	running := r.await(t, id, isSecuring)
	again, err := r.Start(operator(t), stuck, true)
	if err != nil || again.ID != id || !again.Started.Equal(running.Started) {
		t.Errorf("the same request gave %+v, %v, want the running move", again, err)
	}
	next := r.start(t, api.MoveRequest{List: absent, Patience: "1s"})

	_, err = r.Stop(operator(t), id)
	testkit.Must(t, err)
	timedOut := r.await(t, next, api.MoveStatus.Ended)
	if timedOut.State != api.MoveDone || timedOut.Incomplete != 1 || timedOut.Known != 1 {
		t.Errorf("the next move is %+v, want it done with the known pin as incomplete", timedOut)
	}
	record, err := r.table.Get(operator(t), id)
	if err != nil || record.Value.State != api.MoveStopped || record.Value.Request.Token != "" {
		t.Errorf("the record is %+v, %v, want it stopped and without the token", record.Value, err)
	}
	if late, err := r.Stop(operator(t), next); err != nil || late.State != api.MoveDone {
		t.Errorf("a stop after the end gave %s, %v", late.State, err)
	}
	if _, err := r.Stop(operator(t), "unknown"); httperr.Status(err) != http.StatusNotFound {
		t.Errorf("a stop of an unknown move gave %v", err)
	}
}

// After a restart a move starts over with its stored list, and counts nothing twice.
func TestRestart(t *testing.T) {
	t.Parallel()
	r := newIdleRig(t)
	shutDown := r.serve(t)
	list := r.addText(t, "early") + "\n" + testkit.BlockCID("late") + "\nrelative.car"
	id := r.start(t, api.MoveRequest{List: list, Patience: "1h"})
	r.await(t, id, isSecuring)
	shutDown()
	if status, err := r.Get(operator(t), id); err != nil || status.Ended() {
		t.Fatalf("after the shutdown the move is %+v, %v", status, err)
	}

	r.addText(t, "late")
	r.Moves = newMoves(r.o)
	r.serve(t)
	done := r.await(t, id, api.MoveStatus.Ended)
	if done.State != api.MoveDone || done.Pins != 2 || done.Known != 2 || done.Refused != 1 {
		t.Errorf("got %+v, want two known pins and one refused line", done)
	}
	testkit.Eventually(t, time.Minute, "the list is removed", func() bool {
		_, err := os.Stat(r.file(id, "list"))
		return os.IsNotExist(err)
	})
}

// The cleanup deletes the oldest ended moves with their files, and never one that has not ended.
func TestTidy(t *testing.T) {
	t.Parallel()
	r := newIdleRig(t)
	waiting := r.start(t, api.MoveRequest{List: "waiting"})
	for i := range maxKeptMoves + 1 {
		id := fmt.Sprint("ended", i)
		_, err := r.change(operator(t), id, func(m *move) error {
			*m = move{ID: id, State: api.MoveDone, Started: time.Now().Add(time.Duration(i+1) * time.Hour)}
			return nil
		})
		testkit.Must(t, err)
	}
	testkit.WriteTree(t, r.o.Dir,
		map[string]string{"ended0.problems": "", "ended1.problems": "", "ended1.list": ""})
	testkit.Must(t, r.cleanUp(operator(t)))
	// This removes the files of the moves that the first call has deleted.
	testkit.Must(t, r.cleanUp(operator(t)))

	all, err := r.List(operator(t))
	testkit.Must(t, err)
	if len(all) != maxKeptMoves+1 || all[maxKeptMoves-1].ID != "ended1" ||
		all[maxKeptMoves].ID != waiting {
		t.Errorf("left are %d moves, want the latest %d and the waiting one", len(all), maxKeptMoves)
	}
	entries, err := os.ReadDir(r.o.Dir)
	testkit.Must(t, err)
	left := fmt.Sprint(entries)
	contains(t, left, "ended1.problems", waiting+".list")
	if strings.Contains(left, "ended0") || strings.Contains(left, "ended1.list") {
		t.Errorf("left are the files %s", left)
	}
}
