package psa

import (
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
	serve   func(w http.ResponseWriter, r *http.Request) error
}

func (s *Service) routes() []route {
	return []route{
		{"GET /pins", s.getPins},
		{"POST /pins", s.postPin},
		{"GET /pins/{requestid}", s.getPin},
		{"POST /pins/{requestid}", s.postReplacement},
		{"DELETE /pins/{requestid}", s.deletePin},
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

// Handler serves the API, without the prefix /psa. Credentials and timeouts are the task of the
// server.
func (s *Service) Handler() http.Handler {
	mux := http.NewServeMux()
	for _, r := range append(s.routes(),
		route{"/pins", s.refuseMethod("GET, POST")},
		route{"/pins/{requestid}", s.refuseMethod("GET, POST, DELETE")},
		route{"/", s.refuseRoute},
	) {
		mux.HandleFunc(r.pattern, func(w http.ResponseWriter, req *http.Request) {
			err := fault.CheckURL(req, "cid", "status")
			if err == nil {
				err = fault.CheckNames(req, parameters())
			}
			if err == nil {
				err = r.serve(w, req)
			}
			if err != nil {
				s.fail(w, req, err)
			}
		})
	}
	return origin.WithCORS(s.headers, cors.Options{AllowedHeaders: []string{"Authorization"}},
		s.refuseOtherSites(mux))
}

// fail logs an error and sends its status and text.
func (s *Service) fail(w http.ResponseWriter, r *http.Request, err error) {
	status, reason := fault.Log(s.logger, "pinning service request failed", r, err), ""
	if _, ok := errors.AsType[*consensus.QuotaError](err); ok {
		status, reason = http.StatusConflict, "INSUFFICIENT_FUNDS" // by the specification
	}
	fault.WritePinning(w, status, reason, err.Error())
}

func (s *Service) refuseRoute(http.ResponseWriter, *http.Request) error {
	return fault.With(http.StatusNotFound, errors.New("not found; requests are at /pins"))
}

func (s *Service) refuseMethod(allowed string) func(http.ResponseWriter, *http.Request) error {
	return func(w http.ResponseWriter, r *http.Request) error {
		w.Header().Set("Allow", allowed)
		return fault.With(http.StatusMethodNotAllowed, errors.New("method "+r.Method+" not allowed"))
	}
}

// refuseOtherSites refuses writes of pages from other sites.
func (s *Service) refuseOtherSites(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if err := origin.Check(r); err != nil {
			s.fail(w, r, fault.With(http.StatusForbidden, err))
			return
		}
		next.ServeHTTP(w, r)
	})
}

func (s *Service) getPins(w http.ResponseWriter, r *http.Request) error {
	q, err := parseQuery(r.URL.Query())
	if err != nil {
		return err
	}
	results, err := s.list(r.Context(), q)
	if err != nil {
		return err
	}
	fault.WriteJSON(w, http.StatusOK, results)
	return nil
}

func (s *Service) postPin(w http.ResponseWriter, r *http.Request) error {
	pin, err := readPin(w, r)
	if err != nil {
		return err
	}
	made, err := s.create(r.Context(), pin)
	if err != nil {
		return err
	}
	return s.accept(r.Context(), w, made)
}

func (s *Service) postReplacement(w http.ResponseWriter, r *http.Request) error {
	id, err := pathID(r)
	if err != nil {
		return err
	}
	pin, err := readPin(w, r)
	if err != nil {
		return err
	}
	made, err := s.replace(r.Context(), id, pin)
	if err != nil {
		return err
	}
	return s.accept(r.Context(), w, made)
}

// accept responds with a new request. Its status is queued, without a query to other peers.
func (s *Service) accept(ctx context.Context, w http.ResponseWriter, made request) error {
	_, pins, err := s.pinsetNow(consensus.WithStale(ctx))
	if err != nil {
		return err
	}
	shown, err := s.show(ctx, pins, []request{made}, []outcome{{status: statusQueued}})
	if err != nil {
		return err
	}
	fault.WriteJSON(w, http.StatusAccepted, shown[0])
	return nil
}

func (s *Service) getPin(w http.ResponseWriter, r *http.Request) error {
	id, err := pathID(r)
	if err != nil {
		return err
	}
	ctx, pins, err := s.pinsetNow(r.Context())
	if err != nil {
		return err
	}
	found, err := s.findOwn(ctx, id)
	if err != nil {
		return err
	}
	tracker := s.newTracker(pins)
	if err := tracker.load(ctx, found.pin.Cid); err != nil {
		return err
	}
	outcomes, err := tracker.outcomes(ctx, []record{found})
	if err != nil {
		return err
	}
	shown, err := s.show(ctx, pins, []request{found.request}, outcomes)
	if err != nil {
		return err
	}
	fault.WriteJSON(w, http.StatusOK, shown[0])
	return nil
}

func (s *Service) deletePin(w http.ResponseWriter, r *http.Request) error {
	id, err := pathID(r)
	if err != nil {
		return err
	}
	if err := s.remove(r.Context(), id); err != nil {
		return err
	}
	w.WriteHeader(http.StatusAccepted)
	return nil
}

// pathID returns the identifier in the path.
func pathID(r *http.Request) (requestID, error) {
	id, ok := parseRequestID(r.PathValue("requestid"))
	if !ok {
		return id, errNoRequest
	}
	return id, nil
}

// badField returns an error of the client in a field or parameter.
func badField(name, format string, args ...any) error {
	return fault.With(http.StatusBadRequest,
		fmt.Errorf("%s: %w", name, fmt.Errorf(format, args...)))
}
