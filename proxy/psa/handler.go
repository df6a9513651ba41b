package psa

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"github.com/rs/cors"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/proxy/fault"
	"github.com/underlay/underlay/proxy/origin"
)

type route struct {
	pattern string
	serve   fault.Handler
}

func (s *Service) routes() []route {
	return []route{
		{"GET /pins", fault.JSON(http.StatusOK, s.getPins)},
		{"POST /pins", fault.JSON(http.StatusAccepted, s.postPin)},
		{"GET /pins/{requestid}", fault.JSON(http.StatusOK, s.getPin)},
		{"POST /pins/{requestid}", fault.JSON(http.StatusAccepted, s.postReplacement)},
		{"DELETE /pins/{requestid}", fault.JSON(http.StatusAccepted, s.deletePin)},
	}
}

// Routes returns the method and pattern of every route, with the prefix /psa.
func Routes() (routes []string) {
	for _, r := range new(Service).routes() {
		method, pattern, _ := strings.Cut(r.pattern, " ")
		routes = append(routes, method+" /psa"+pattern)
	}
	return routes
}

// Handler serves the API, without the prefix /psa. It refuses writes by pages of other sites. The
// server checks credentials and sets timeouts.
func (s *Service) Handler() http.Handler {
	mux := http.NewServeMux()
	for _, route := range append(s.routes(),
		route{"/pins", refuseMethod("GET", "POST")},
		route{"/pins/{requestid}", refuseMethod("GET", "POST", "DELETE")},
		route{"/", refuseRoute},
	) {
		mux.Handle(route.pattern, s.answer(func(w http.ResponseWriter, r *http.Request) error {
			err := cmp.Or(fault.CheckURL(r, "cid", "status"), fault.CheckNames(r, parameters()))
			if err != nil {
				return err
			}
			return route.serve(w, r)
		}))
	}
	return origin.WithCORS(s.headers, cors.Options{AllowedHeaders: []string{"Authorization"}},
		s.answer(func(w http.ResponseWriter, r *http.Request) error {
			if err := origin.Check(r); err != nil {
				return fault.With(http.StatusForbidden, err)
			}
			mux.ServeHTTP(w, r)
			return nil
		}))
}

// answer converts a handler. It logs each error and sends it with its status.
func (s *Service) answer(handle fault.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if err := handle(w, r); err != nil {
			status, reason := fault.Log(s.logger, "pinning service request failed", r, err), ""
			if _, ok := errors.AsType[*consensus.QuotaError](err); ok {
				status, reason = http.StatusConflict, "INSUFFICIENT_FUNDS" // by the specification
			}
			fault.WritePinning(w, status, reason, err.Error())
		}
	})
}

func refuseRoute(http.ResponseWriter, *http.Request) error {
	return fault.Errorf(http.StatusNotFound, "not found; requests are at /pins")
}

func refuseMethod(allowed ...string) fault.Handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		return fault.NotAllowed(w, r, allowed)
	}
}

func (s *Service) getPins(r *http.Request) (any, error) {
	q, err := parseQuery(r.URL.Query())
	if err != nil {
		return nil, err
	}
	return s.list(r.Context(), q)
}

func (s *Service) postPin(r *http.Request) (any, error) { return s.accept(r, s.create) }

func (s *Service) postReplacement(r *http.Request) (any, error) {
	id, err := pathID(r)
	if err != nil {
		return nil, err
	}
	return s.accept(r, func(ctx context.Context, pin Pin) (request, error) {
		return s.replace(ctx, id, pin)
	})
}

// accept commits a request for the pin in the body. It reports the status queued, without a query
// to other peers.
func (s *Service) accept(r *http.Request,
	commit func(context.Context, Pin) (request, error)) (any, error) {
	pin, err := readPin(r)
	if err != nil {
		return nil, err
	}
	made, err := commit(r.Context(), pin)
	if err != nil {
		return nil, err
	}
	_, pins, err := s.pinsetNow(consensus.WithStale(r.Context()))
	if err != nil {
		return nil, err
	}
	return s.showOne(r.Context(), pins, record{request: made}, outcome{status: statusQueued})
}

func (s *Service) getPin(r *http.Request) (any, error) {
	id, err := pathID(r)
	if err != nil {
		return nil, err
	}
	ctx, pins, err := s.pinsetNow(r.Context())
	if err != nil {
		return nil, err
	}
	found, err := s.findOwn(ctx, id)
	if err != nil {
		return nil, err
	}
	tracker := s.newTracker(pins)
	if err := tracker.load(ctx, found.pin.Cid); err != nil {
		return nil, err
	}
	outcomes, err := tracker.outcomes(ctx, []record{found})
	if err != nil {
		return nil, err
	}
	return s.showOne(ctx, pins, found, outcomes[0])
}

func (s *Service) showOne(ctx context.Context, pins consensus.Pins, r record,
	o outcome) (any, error) {
	shown, err := s.show(ctx, pins, []record{r}, []outcome{o})
	if err != nil {
		return nil, err
	}
	return shown[0], nil
}

func (s *Service) deletePin(r *http.Request) (any, error) {
	id, err := pathID(r)
	if err != nil {
		return nil, err
	}
	return nil, s.remove(r.Context(), id)
}

// pathID returns the identifier in the path.
func pathID(r *http.Request) (requestID, error) {
	id, ok := parseRequestID(r.PathValue("requestid"))
	if !ok {
		return id, errNoRequest
	}
	return id, nil
}

// badField returns the error for an invalid field or parameter.
func badField(name, format string, args ...any) error {
	return fault.Errorf(http.StatusBadRequest, "%s: %w", name, fmt.Errorf(format, args...))
}
