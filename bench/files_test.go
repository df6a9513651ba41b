package bench

import (
	"bytes"
	"fmt"
	"io"
	"mime/multipart"
	"net/http"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/underlay/underlay/test/itest"
	"github.com/underlay/underlay/test/testkit"
)

// filesSide is a plain kubo, or three peers that get the requests in turn.
type filesSide struct {
	name   string
	bases  []string
	turn   int
	client *http.Client
}

// listed is the number of entries in the listed directory.
const listed = 10_000

// BenchmarkFiles compares the files commands of three peers with those of a plain kubo.
func BenchmarkFiles(b *testing.B) {
	rounds := intSetting(b, roundsVariable, 1)
	loadPlugins(b)
	for range b.N {
		cluster := itest.Start(b)
		ours := &filesSide{name: "underlay", client: newClient()}
		for _, p := range cluster.Peers {
			ours.bases = append(ours.bases, p.API)
		}
		kubo := &filesSide{name: "kubo", client: newClient(),
			bases: []string{startPlainKubo(b).hosts[0].rpc}}
		compareFiles(b, kubo, ours, rounds)
	}
	b.ReportMetric(0, "ns/op") // hides a meaningless figure
}

// filesOperation is a kind of request. do gets a new number for each request.
type filesOperation struct {
	what  string
	count int
	do    func(s *filesSide, n int) error
}

func filesWorks() []filesOperation {
	small, large := testkit.RandomBytes(4<<10), testkit.RandomBytes(10<<20)
	fresh := func(content []byte, n int) []byte { // returns content that no node has
		out := bytes.Clone(content)
		copy(out, fmt.Sprintf("%08d-%s", n, time.Now()))
		return out
	}
	return []filesOperation{
		{"mkdir", 300, func(s *filesSide, n int) error {
			return s.call("files/mkdir?parents=true&arg=/dirs/"+fmt.Sprint(n), nil, io.Discard)
		}},
		{"write of 4 KiB", 500, func(s *filesSide, n int) error {
			return s.call("files/write?create=true&parents=true&arg=/small/"+fmt.Sprint(n), fresh(small, n),
				io.Discard)
		}},
		{"write of 10 MiB", 20, func(s *filesSide, n int) error {
			return s.call("files/write?create=true&parents=true&arg=/large/"+fmt.Sprint(n), fresh(large, n),
				io.Discard)
		}},
		{"read of 4 KiB", 500, func(s *filesSide, n int) error {
			return s.call("files/read?arg=/small/"+fmt.Sprint(n), nil, io.Discard)
		}},
		{"read of 10 MiB", 20, func(s *filesSide, n int) error {
			return s.call("files/read?arg=/large/"+fmt.Sprint(n), nil, io.Discard)
		}},
		{"stat", 500, func(s *filesSide, n int) error {
			return s.call("files/stat?arg=/small/"+fmt.Sprint(n), nil, io.Discard)
		}},
		{"ls of 10,000 entries", 60, func(s *filesSide, _ int) error {
			return s.call("files/ls?arg=/many", nil, io.Discard)
		}},
		{"long ls of 10,000 entries", 20, func(s *filesSide, _ int) error {
			return s.call("files/ls?long=true&arg=/many", nil, io.Discard)
		}},
	}
}

func compareFiles(b *testing.B, kubo, ours *filesSide, rounds int) {
	for _, s := range []*filesSide{kubo, ours} {
		began := time.Now()
		if err := s.addMany(); err != nil {
			b.Fatalf("%s: add a directory with %d entries: %v", s.name, listed, err)
		}
		b.Logf("%s: added a directory with %d entries in %.1f s", s.name, listed,
			time.Since(began).Seconds())
	}
	var out strings.Builder
	out.WriteString("| work | kubo p50 ms | underlay p50 ms | times | kubo p99 ms | underlay p99 ms " +
		"| times |\n|---|---|---|---|---|---|---|\n")
	for _, w := range filesWorks() {
		start := time.Now()
		var took [2][]time.Duration
		sides := []*filesSide{kubo, ours}
		for turn := range 2 * rounds {
			i := (turn + turn/2) % 2 // kubo, ours, ours, kubo, ...
			took[i] = append(took[i], w.times(b, sides[i], turn/2)...)
		}
		b.Logf("%s: %.1f s", w.what, time.Since(start).Seconds())
		fmt.Fprintf(&out, "| %s |", w.what)
		for _, q := range []float64{0.5, 0.99} {
			a, o := quantile(slices.Sorted(slices.Values(took[0])), q),
				quantile(slices.Sorted(slices.Values(took[1])), q)
			fmt.Fprintf(&out, " %.2f | %.2f | %.2f |", a, o, o/a)
		}
		out.WriteString("\n")
	}
	fmt.Printf("\n### files commands, one client, %d rounds\n\n%s\n", rounds, out.String())
}

// times makes the requests of a round and returns their times. First it syncs all disks, so that
// the requests do not wait for the other side's writes.
func (o filesOperation) times(b *testing.B, s *filesSide, round int) (took []time.Duration) {
	b.Helper()
	syscall.Sync()
	for n := range o.count {
		began := time.Now()
		if err := o.do(s, round*o.count+n); err != nil {
			b.Fatalf("%s: %s: %v", s.name, o.what, err)
		}
		took = append(took, time.Since(began))
	}
	return took
}

// call runs a command on the next peer, with a file unless content is nil.
func (s *filesSide) call(command string, content []byte, to io.Writer) error {
	base := s.bases[s.turn%len(s.bases)]
	s.turn++
	if content == nil {
		return s.post(base+"/api/v0/"+command, "", nil, to)
	}
	body, contentType := itest.FileForm(content)
	return s.post(base+"/api/v0/"+command, contentType, body, to)
}

func (s *filesSide) post(url, contentType string, body io.Reader, to io.Writer) error {
	resp, err := s.client.Post(url, contentType, body)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		text, _ := io.ReadAll(resp.Body) // an incomplete text is better than none
		return fmt.Errorf("%w %d: %s", errStatus, resp.StatusCode, text)
	}
	_, err = io.Copy(to, resp.Body)
	return err
}

// addMany adds the listed directory.
func (s *filesSide) addMany() error {
	var body bytes.Buffer
	form := multipart.NewWriter(&body)
	for n := range listed {
		part, err := form.CreateFormFile("file", fmt.Sprintf("many%%2Fentry-%05d", n))
		if err != nil {
			return err
		}
		fmt.Fprintf(part, "entry %d", n)
	}
	if err := form.Close(); err != nil {
		return err
	}
	return s.post(s.bases[0]+"/api/v0/add?pin=false&quieter=true&to-files=/many",
		form.FormDataContentType(), &body, io.Discard)
}
