package itest

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/s3"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/client"
	"github.com/underlay/underlay/test/testkit"
)

// uploadRoute is a way to upload content.
type uploadRoute struct {
	name, method, url string
	dialect           string // a part of its errors
}

// budgetRig is a cluster whose peers have memory for one large upload each.
type budgetRig struct {
	*Cluster
	busy, other *Peer // busy leads
	s3          *s3.Client
	routes      []uploadRoute // all end on busy
	form        []byte        // suits each route
	contentType string
	token       string
}

func newBudgetRig(t *testing.T) *budgetRig {
	c := Start(t, "--peers", "2", "--config", settingsFile(t,
		"api: {upload_mib: 20, stall_timeout: 3s, admin_token: "+adminToken+"}"))
	c.As(adminToken)
	r := &budgetRig{Cluster: c, busy: c.Leader(), token: adminToken}
	r.other = c.Others(r.busy)[0]
	var key api.S3Key
	r.busy.postFor(t, r.busy.REST+string(client.S3Keys), `{"kind": "on-ipfs"}`, &key)
	r.s3 = s3Client(r.busy.S3, key)
	ctx, name, signer := t.Context(), new("budget"), s3.NewPresignClient(r.s3)
	c.must(r.s3.CreateBucket(ctx, &s3.CreateBucketInput{Bucket: name}))
	put, err := signer.PresignPutObject(ctx, &s3.PutObjectInput{Bucket: name, Key: name})
	c.must(nil, err)
	parts, err := r.s3.CreateMultipartUpload(ctx,
		&s3.CreateMultipartUploadInput{Bucket: name, Key: name})
	c.must(nil, err)
	part, err := signer.PresignUploadPart(ctx, &s3.UploadPartInput{Bucket: name, Key: name,
		UploadId: parts.UploadId, PartNumber: new(int32(1))})
	c.must(nil, err)
	const kubo, rest, slowDown = `"Type":"error"`, `"code":503`, "<Code>SlowDown<"
	rpc := r.busy.API + "/api/v0/"
	r.routes = []uploadRoute{
		{"add", "POST", rpc + "add", kubo},
		{"dag import", "POST", rpc + "dag/import", kubo},
		{"dag put", "POST", rpc + "dag/put?input-codec=raw&store-codec=raw", kubo},
		{"block put", "POST", rpc + "block/put", kubo},
		{"files write", "POST", rpc + "files/write?arg=/f&create=true", kubo},
		{"forwarded add", "POST", r.other.API + "/api/v0/add?peer=" + r.busy.ID, kubo},
		{"REST add", "POST", r.busy.REST + "/add", rest},
		{"REST add of a CAR file", "POST", r.busy.API + "/add?format=car", rest},
		{"console", "POST", r.busy.API + "/ui/add", "<html"},
		{"S3 object", "PUT", put.URL, slowDown},
		{"S3 part", "PUT", part.URL, slowDown},
	}
	car, _ := carOf(testkit.Noise(1, 3<<19))
	form, contentType := FileForm(car)
	r.form, r.contentType = form.Bytes(), contentType
	return r
}

// send returns the status, the header Retry-After and the body of the response, or the error.
func (r *budgetRig) send(to uploadRoute, body io.Reader, length int) string {
	req, err := http.NewRequest(to.method, to.url, body)
	if err != nil {
		return err.Error()
	}
	req.ContentLength = int64(length)
	req.Header.Set("Content-Type", r.contentType)
	if to.method == "POST" && r.token != "" {
		req.Header.Set("Authorization", "Bearer "+r.token)
	}
	resp, err := (&http.Transport{IdleConnTimeout: time.Second}).RoundTrip(req)
	if err != nil {
		return err.Error()
	}
	defer resp.Body.Close()
	text, _ := io.ReadAll(resp.Body) // the caller checks it
	return fmt.Sprintf("%d retry=%s %s", resp.StatusCode, resp.Header.Get("Retry-After"), text)
}

func (r *budgetRig) sendWhole(to uploadRoute) string {
	return r.send(to, bytes.NewReader(r.form), len(r.form))
}

// pacedZeros is an endless body that pauses before each read, until its context ends.
type pacedZeros struct {
	ctx   context.Context
	pause time.Duration
}

func (z pacedZeros) Read(p []byte) (int, error) {
	select {
	case <-time.After(z.pause):
		clear(p)
		return len(p), nil
	case <-z.ctx.Done():
		return 0, z.ctx.Err()
	}
}

// sendPaced sends the beginning of the form, and then zeros.
func (r *budgetRig) sendPaced(ctx context.Context, to uploadRoute, pause time.Duration) string {
	return r.send(to, io.MultiReader(bytes.NewReader(r.form[:32<<10]), pacedZeros{ctx, pause}), 1<<28)
}

func hasParts(response, status string, parts ...string) error {
	matches := strings.HasPrefix(response, status)
	for _, part := range parts {
		matches = matches && strings.Contains(response, part)
	}
	if !matches {
		return fmt.Errorf("the response is %.600s; want %s with %q", response, status, parts)
	}
	return nil
}

// eachRoute repeats a check for each route until it passes, because an overloaded machine makes any
// client slow.
func (r *budgetRig) eachRoute(t *testing.T, together bool, check func(uploadRoute) error) {
	var all sync.WaitGroup
	for _, route := range r.routes {
		all.Go(func() {
			t.Run(route.name, func(t *testing.T) {
				Eventually(t, time.Minute, func() error { return check(route) })
			})
		})
		if !together {
			all.Wait()
		}
	}
	all.Wait()
}

func TestSlowClients(t *testing.T) {
	t.Parallel()
	r := newBudgetRig(t)
	t.Run("uploads share a budget", r.checkFullBudget)
	t.Run("stalled uploads make way", func(t *testing.T) {
		r.eachRoute(t, false, func(route uploadRoute) error {
			stalled := make(chan string, 1)
			go func() { stalled <- r.sendPaced(t.Context(), route, time.Hour) }()
			var err error
			for len(stalled) == 0 && err == nil {
				<-time.After(100 * time.Millisecond)
				err = hasParts(r.sendWhole(r.routes[0]), "200")
			}
			return errors.Join(err, hasParts(<-stalled, "503 retry=1", route.dialect, "too slow"))
		})
	})
	t.Run("stalled uploads end", func(t *testing.T) {
		r.eachRoute(t, true, func(route uploadRoute) error {
			body := io.MultiReader(bytes.NewReader(r.form[:8<<10]), pacedZeros{t.Context(), time.Hour})
			response := r.send(route, body, 9<<10)
			if strings.HasPrefix(route.name, "forwarded") { // either peer may notice it first
				return hasParts(response, "5")
			}
			return hasParts(response, "", "has sent nothing for 3s")
		})
	})
	t.Run("stalled downloads", r.checkStalledDownloads)
}

func (r *budgetRig) checkFullBudget(t *testing.T) {
	var hog sync.WaitGroup
	t.Cleanup(hog.Wait)
	hog.Go(func() {
		for t.Context().Err() == nil {
			r.sendPaced(t.Context(), r.routes[0], 50*time.Millisecond)
		}
	})
	for _, length := range []int{len(r.form), -1} {
		r.eachRoute(t, true, func(route uploadRoute) error {
			return hasParts(r.send(route, bytes.NewReader(r.form), length), "503 retry=1",
				route.dialect, "no memory for more uploads")
		})
	}
	stranger := *r
	stranger.token = ""
	forged := r.routes[len(r.routes)-1]
	forged.url = strings.Replace(forged.url, "partNumber=1", "partNumber=2", 1)
	if err := errors.Join(hasParts(stranger.sendWhole(r.routes[0]), "401"),
		hasParts(r.sendWhole(forged), "403")); err != nil {
		t.Error(err)
	}
	Eventually(t, time.Minute, func() error {
		_, small := r.busy.Add([]byte("small"), "")
		_, copied := r.other.Add(testkit.Noise(2, 2<<20), "") // waits for the copy on the busy peer
		return errors.Join(small, copied)
	})
}

// checkStalledDownloads covers HTTP/1, S3 and forwarded requests. TestStalledReaders in
// cmd/underlay has all routes.
func (r *budgetRig) checkStalledDownloads(t *testing.T) {
	content, name := make([]byte, 12<<20), new("budget")
	cat := "/api/v0/cat?peer=" + r.busy.ID + "&arg=" + r.busy.mustAdd(t, content, "")
	r.must(r.s3.PutObject(t.Context(),
		&s3.PutObjectInput{Bucket: name, Key: name, Body: bytes.NewReader(content)}))
	get, err := s3.NewPresignClient(r.s3).PresignGetObject(t.Context(),
		&s3.GetObjectInput{Bucket: name, Key: name})
	r.must(nil, err)
	r.must(r.s3.PutBucketPolicy(t.Context(), &s3.PutBucketPolicyInput{Bucket: name,
		Policy: new(`{"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Principal": "*",
			"Action": "s3:GetObject", "Resource": "arn:aws:s3:::budget/*"}]}`)}))
	paused := make(map[string]*http.Response)
	for url, method := range map[string]string{r.busy.API + cat: "POST", get.URL: "GET",
		r.other.API + cat: "POST"} {
		_, paused[url] = r.beginDownload(t, method, url)
	}
	anonymous, _ := r.beginDownload(t, "GET", r.busy.S3+"/budget/budget")
	Eventually(t, time.Minute, func() error {
		if _, err := anonymous.Write(nil); err == nil {
			return errors.New("the anonymous download is still open")
		}
		return nil
	})
	for url, resp := range paused {
		if n, err := io.Copy(io.Discard, resp.Body); err != nil || n != int64(len(content)) {
			t.Errorf("%s: got %d of %d bytes after a pause: %v", url, n, len(content), err)
		}
	}
}

// beginDownload reads only the header of a response.
func (r *budgetRig) beginDownload(t *testing.T, method, url string) (net.Conn, *http.Response) {
	req, err := http.NewRequest(method, url, nil)
	r.must(nil, err)
	if method == "POST" {
		req.Header.Set("Authorization", "Bearer "+adminToken)
	}
	conn, err := net.Dial("tcp", req.Host)
	r.must(nil, err)
	t.Cleanup(func() { _ = conn.Close() })
	r.must(nil, req.Write(conn))
	resp, err := http.ReadResponse(bufio.NewReader(conn), req)
	r.must(nil, err)
	if resp.StatusCode != http.StatusOK {
		t.Fatalf("%s: status %d", url, resp.StatusCode)
	}
	return conn, resp
}
