package metrics

import (
	"net/http"
	"strconv"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/underlay/underlay/internal/request"
)

// Requests counts HTTP requests by API.
type Requests struct {
	total    *prometheus.CounterVec
	seconds  *prometheus.HistogramVec
	bytes    *prometheus.CounterVec
	inFlight *prometheus.GaugeVec
	panics   *prometheus.CounterVec
	series   sync.Map // *series by labels
}

// NewRequests returns the counters, registered with to.
func NewRequests(to prometheus.Registerer) *Requests {
	rs := &Requests{
		total: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "underlay_http_requests_total",
			Help: "Finished requests, by API, handler, method and class of status; the class is " +
				"aborted if the response was cut.",
		}, []string{"api", "handler", "method", "code"}),
		seconds: prometheus.NewHistogramVec(prometheus.HistogramOpts{
			Name:    "underlay_http_request_duration_seconds",
			Help:    "Time from a request's header to the end of its response.",
			Buckets: []float64{.001, .005, .01, .025, .05, .1, .25, .5, 1, 2.5, 10, 60},
		}, []string{"api", "handler"}),
		bytes: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "underlay_http_response_bytes_total", Help: "Bytes of response bodies.",
		}, []string{"api"}),
		inFlight: prometheus.NewGaugeVec(prometheus.GaugeOpts{
			Name: "underlay_http_requests_in_flight", Help: "Requests in progress.",
		}, []string{"api"}),
		panics: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "underlay_http_panics_total",
			Help: "Panics that requests caused, by server. Each is a fault of this program.",
		}, []string{"server"}),
	}
	to.MustRegister(rs.total, rs.seconds, rs.bytes, rs.inFlight, rs.panics)
	return rs
}

// Route returns the labels of a request. Both must come from a table, never from the request.
type Route func(*http.Request) (api, handler string)

// Wrap counts the requests to next.
func (rs *Requests) Wrap(route Route, next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		began := time.Now()
		api, handler := route(r)
		s := rs.seriesOf(labels{api, handler, methodOf(r)})
		s.inFlight.Inc()
		a := &request.Recorder{ResponseWriter: w}
		class := "aborted" // unless the handler returns
		defer func() {
			s.inFlight.Dec()
			s.bytes.Add(float64(a.Bytes))
			if class == success {
				s.successes().Inc()
			} else {
				rs.total.WithLabelValues(api, handler, methodOf(r), class).Inc()
			}
			s.seconds.Observe(time.Since(began).Seconds())
		}()
		next.ServeHTTP(a, r)
		class = classOf(a.Status)
	})
}

type labels struct{ api, handler, method string }

// series are the metrics of one kind of request. They are cached, because each lookup by labels
// hashes them and takes a lock.
type series struct {
	inFlight  prometheus.Gauge
	bytes     prometheus.Counter
	seconds   prometheus.Observer
	successes func() prometheus.Counter
}

func (rs *Requests) seriesOf(l labels) *series {
	if s, ok := rs.series.Load(l); ok {
		return s.(*series)
	}
	s := &series{rs.inFlight.WithLabelValues(l.api), rs.bytes.WithLabelValues(l.api),
		rs.seconds.WithLabelValues(l.api, l.handler), sync.OnceValue(func() prometheus.Counter {
			return rs.total.WithLabelValues(l.api, l.handler, l.method, success)
		})}
	rs.series.Store(l, s)
	return s
}

// Expect creates the series for successful requests of a route before the first one arrives, so
// that alerts notice if none comes.
func (rs *Requests) Expect(api, handler, method string) {
	rs.total.WithLabelValues(api, handler, method, success)
}

// Panics returns a function that counts a panic in a server.
func (rs *Requests) Panics(server string) func() { return rs.panics.WithLabelValues(server).Inc }

// methodOf returns a standard method, or "other".
func methodOf(r *http.Request) string {
	switch r.Method {
	case http.MethodGet, http.MethodHead, http.MethodPost, http.MethodPut, http.MethodPatch,
		http.MethodDelete, http.MethodOptions:
		return r.Method
	}
	return "other"
}

const success = "2xx"

// classOf returns the class of a status, such as 4xx.
func classOf(status int) string {
	if status == 0 || status/100 == 2 { // the server sends 200 if the handler sets no status
		return success
	}
	return strconv.Itoa(status/100) + "xx"
}
