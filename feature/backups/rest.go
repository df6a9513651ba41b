package backups

import (
	"context"
	"errors"
	"io"
	"net/http"
	"os"
	"path/filepath"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/peer/restore"
	"github.com/underlay/underlay/proxy/access"
	"github.com/underlay/underlay/proxy/fault"
	"github.com/underlay/underlay/proxy/rest"
)

// maxRequest bounds the body of a request, in bytes.
const maxRequest = 64 << 10

// routes returns the routes in the REST API.
func (b *Backups) routes() []access.Route {
	read := access.Row{Needs: access.Admin, On: "the cluster"}
	list := read
	list.Does = access.CallsHosts + ", reads files of its machine"
	stop := access.Row{Needs: access.Admin, On: "the cluster", Audited: true}
	start := stop
	start.Does = access.CallsHosts + ", reads and writes files of its machine"
	return []access.Route{
		{Pattern: "GET /backups", Row: read, Handle: fault.List(rest.Returns(b.serveStatus))},
		{Pattern: "POST /backups/snapshots", Row: list,
			Handle: fault.List(rest.Returns(b.serveSnapshots))},
		{Pattern: "POST /backups/jobs", Row: start, Handle: b.serveJob},
		{Pattern: "POST /backups/missing", Row: start, Handle: b.serveMissing},
		{Pattern: "DELETE /backups/jobs", Row: stop, Handle: rest.NoContent(b.serveStop)},
		{Pattern: "POST /backups/stop", Row: stop, Handle: rest.NoContent(b.serveStop)},
		{Pattern: "POST /backups/take-over", Row: stop, Handle: rest.NoContent(b.serveTakeOver)},
		{Pattern: "GET /backups/problems", Row: read,
			Handle: fault.List(b.serveProblems), Forwarded: true},
	}
}

func (b *Backups) serveStatus(r *http.Request) (any, error) { return b.Status(r.Context()) }

func (b *Backups) serveStop(r *http.Request) error {
	force, err := rest.BoolParam(r, "force")
	if err != nil {
		return err
	}
	return b.stop(r.Context(), force)
}

func (b *Backups) serveTakeOver(r *http.Request) error { return b.takeOver(r.Context()) }

func (b *Backups) serveSnapshots(r *http.Request) (any, error) {
	var at api.BackupPlace
	if err := fault.ReadJSON(r, maxRequest, &at); err != nil {
		return nil, err
	}
	if err := checkPlace(at); err != nil {
		return nil, err
	}
	return b.snapshots(r.Context(), locationOf(r.Context(), at))
}

func (b *Backups) serveJob(w http.ResponseWriter, r *http.Request) error {
	var body api.BackupRequest
	if err := fault.ReadJSON(r, maxRequest, &body); err != nil {
		return err
	}
	if body.Only.Missing {
		return fault.Errorf(http.StatusBadRequest, "for the missing pins, use POST /backups/missing")
	}
	return b.streamJob(w, r, body)
}

// serveMissing restores the claims that the cluster lacks.
func (b *Backups) serveMissing(w http.ResponseWriter, r *http.Request) error {
	body := api.BackupRequest{Kind: api.JobRestore, Only: api.RestorePart{Missing: true}}
	if err := fault.ReadJSON(r, maxRequest, &body); err != nil {
		return err
	}
	how := restore.Request{Force: body.Force, PinsOnly: body.PinsOnly, Only: body.Only}
	if err := restore.CheckMissing(how); err != nil {
		return err
	}
	return b.streamJob(w, r, body)
}

// streamJob starts a job, and streams its progress. Polling would not work, because a restore may
// bring back credentials that lock the client out. The job continues if the client disconnects.
func (b *Backups) streamJob(w http.ResponseWriter, r *http.Request, body api.BackupRequest) error {
	if err := checkRequest(body); err != nil {
		return err
	}
	j := newJob(r.Context(), body)
	produce := func(ctx context.Context, emit func(api.BackupJob) error) error {
		if body.Kind == api.JobRestore && body.DryRun {
			planned, err := b.plan(ctx, j)
			if err != nil {
				return err
			}
			return emit(planned)
		}
		if err := b.checkBeforeFinish(ctx, *j); err != nil {
			return err
		}
		id, err := b.startWhenFree(ctx, j, emit)
		if err != nil {
			return err
		}
		return b.follow(ctx, id, body.Wait, emit)
	}
	return rest.Stream(b.o.Logger, w, r, produce)
}

// serveProblems sends all problems of the latest job, from the peer that ran the job.
func (b *Backups) serveProblems(w http.ResponseWriter, r *http.Request) error {
	now, err := b.read(r.Context())
	if err != nil {
		return err
	}
	if now.Job == nil || now.running() {
		return fault.With(http.StatusConflict, errors.New("the latest job has not ended"))
	}
	open := func() (io.ReadCloser, error) { return os.Open(filepath.Join(b.dir, problemsFile)) }
	return rest.LinesOn(b.peer, b.o.Logger, now.Job.Peer, open)(w, r)
}
