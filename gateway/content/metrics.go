package content

import (
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// bodyKind is a kind of response that has a histogram of its own.
type bodyKind int

const (
	otherBody bodyKind = iota
	fileBody
	indexBody // a directory's index.html, which also counts as a file
	listingBody
	blockBody
	carBody
	tarBody
	documentBody
	recordBody
	slashBody // the redirect that adds a trailing slash, which boxo counts as a success
	bodyKinds
)

// meter keeps the metrics of kubo's gateway, with boxo's names, labels, buckets and help texts. It
// counts all formats, because boxo's handler sees only some requests and not their final status.
//
// Each series is a function that looks its labels up once. Counting then needs no allocation and no
// lock, and a series is absent until it has counted something.
type meter struct {
	ipfs, ipns namespaceSeries
	statuses   [600]func() prometheus.Counter
	running    prometheus.Gauge
	calls      *prometheus.HistogramVec
}

// namespaceSeries are the series of /ipfs/ or of /ipns/.
type namespaceSeries struct {
	requests     map[string]func() prometheus.Counter // by format
	all          func() prometheus.Observer
	sent, broken [bodyKinds]func() prometheus.Observer // nil: there is no such histogram
}

// newMeter registers the metrics. It continues those of an earlier meter or of a handler of boxo.
func newMeter(to prometheus.Registerer) (*meter, error) {
	r := &registrar{to: to}
	m := &meter{
		running: register(r, prometheus.NewGauge(prometheus.GaugeOpts{
			Name: "ipfs_http_gw_concurrent_requests",
			Help: "Number of HTTP requests currently being processed by the gateway."})),
		calls: r.histogram("ipfs_gw_backend_api_call_duration_seconds",
			"The time spent in IPFSBackend API calls that returned success.", "name", "result"),
		ipfs: r.namespace("ipfs"), ipns: r.namespace("ipns"),
	}
	responses := r.counter("ipfs_http_gw_responses_total",
		"Total number of HTTP responses sent by the gateway, labeled by status code.", "code")
	for status := range m.statuses {
		m.statuses[status] = series(responses.WithLabelValues, strconv.Itoa(status))
	}
	return m, r.err
}

// registrar registers metrics and collects the errors.
type registrar struct {
	to  prometheus.Registerer
	err error
}

// namespace returns the series with one value of the label gateway.
func (r *registrar) namespace(name string) (s namespaceSeries) {
	requests := r.counter("ipfs_http_gw_request_types",
		"The number of requests per implicit or explicit request type.", "gateway", "type")
	s.requests = map[string]func() prometheus.Counter{"": series(requests.WithLabelValues, name, "")}
	for _, f := range formats {
		s.requests[f[0]] = series(requests.WithLabelValues, name, f[1])
	}
	timed := func(what, help string) func() prometheus.Observer {
		h := r.histogram("ipfs_http_gw_"+what+"_duration_seconds", help, "gateway")
		return series(h.WithLabelValues, name)
	}
	s.all = timed("get", "The time to GET a successful response to a request (all content types).")
	s.sent[fileBody] = timed("unixfs_file_get",
		"The time to serve an entire UnixFS file from the gateway.")
	s.sent[indexBody] = timed("unixfs_dir_indexhtml_get",
		"The time to serve an index.html file on behalf of a directory from the gateway. "+
			"This is a subset of gw_unixfs_file_get_duration_seconds.")
	s.sent[listingBody] = timed("unixfs_gen_dir_listing_get",
		"The time to serve a generated UnixFS HTML directory listing from the gateway.")
	s.sent[blockBody] = timed("raw_block_get", "The time to GET an entire raw Block from the gateway.")
	s.sent[carBody] = timed("car_stream_get", "The time to GET an entire CAR stream from the gateway.")
	s.sent[tarBody] = timed("tar_stream_get", "The time to GET an entire TAR stream from the gateway.")
	s.sent[documentBody] = timed("jsoncbor_get",
		"The time to GET an entire DAG-JSON/CBOR block from the gateway.")
	s.sent[recordBody] = timed("ipns_record_get",
		"The time to GET an entire IPNS Record from the gateway.")
	s.broken[carBody] = timed("car_stream_fail",
		"How long a CAR was streamed before failing mid-stream.")
	s.broken[tarBody] = timed("tar_stream_fail",
		"How long a TAR was streamed before failing mid-stream.")
	return s
}

func (r *registrar) counter(name, help string, labels ...string) *prometheus.CounterVec {
	return register(r,
		prometheus.NewCounterVec(prometheus.CounterOpts{Name: name, Help: help}, labels))
}

func (r *registrar) histogram(name, help string, labels ...string) *prometheus.HistogramVec {
	return register(r, prometheus.NewHistogramVec(prometheus.HistogramOpts{Name: name, Help: help,
		Buckets: []float64{.05, .1, .25, .5, 1, 2, 5, 10, 30, 60, 120, 240, 480, 960, 1920}}, labels))
}

// register returns c, or the equal collector that is already registered. A registry refuses one
// with the same name and another help text.
func register[C prometheus.Collector](r *registrar, c C) C {
	err := r.to.Register(c)
	if known, ok := errors.AsType[prometheus.AlreadyRegisteredError](err); ok {
		if existing, same := known.ExistingCollector.(C); same {
			return existing
		}
	}
	if err != nil {
		r.err = errors.Join(r.err, fmt.Errorf("register a metric of the gateway: %w", err))
	}
	return c
}

func series[S any](find func(...string) S, labels ...string) func() S {
	return sync.OnceValue(func() S { return find(labels...) })
}

// seriesFor returns the series for a content path.
func (m *meter) seriesFor(contentPath string) *namespaceSeries {
	if strings.HasPrefix(contentPath, "/ipns/") {
		return &m.ipns
	}
	return &m.ipfs
}

// outcome is the part of a response that the meter counts.
type outcome struct {
	status int // 0 stands for 200
	body   bodyKind
	broken bool // the body ended early
}

// observeResponse counts a response. As in boxo, only complete and successful responses are timed.
func (m *meter) observeResponse(s *namespaceSeries, o outcome, began time.Time) {
	if o.status == 0 {
		o.status = http.StatusOK
	}
	if o.status < len(m.statuses) {
		m.statuses[o.status]().Inc()
	}
	if o.status/100 != 2 && o.body != slashBody {
		return
	}
	seconds := time.Since(began).Seconds()
	observe := func(series func() prometheus.Observer) {
		if series != nil {
			series().Observe(seconds)
		}
	}
	if o.broken {
		observe(s.broken[o.body])
		return
	}
	observe(s.all)
	observe(s.sent[o.body])
	if o.body == indexBody {
		observe(s.sent[fileBody])
	}
}

// observeCall counts a lookup under the name of the method of boxo.IPFSBackend that does the same
// work. A cached response needs no lookup.
func (m *meter) observeCall(method string, began time.Time, err error) {
	result := "success"
	if err != nil {
		result = "failure"
	}
	m.calls.WithLabelValues("IPFSBackend."+method, result).Observe(time.Since(began).Seconds())
}

// writeHeader sends the status of the response.
func (cr *contentRequest) writeHeader(status int) {
	cr.sent.status = status
	cr.w.WriteHeader(status)
}

// bodyOf returns the kind of response that boxo's handler builds for a format.
func bodyOf(format string) bodyKind {
	switch format {
	case "raw":
		return blockBody
	case "car":
		return carBody
	case "tar":
		return tarBody
	case "ipns-record":
		return recordBody
	}
	return documentBody
}
