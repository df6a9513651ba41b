package itest

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	awshttp "github.com/aws/aws-sdk-go-v2/aws/transport/http"
	"github.com/aws/aws-sdk-go-v2/service/s3"
)

// overwrittenContent is content whose every new version releases the earlier one.
type overwrittenContent struct {
	write func(p *Peer, text string) error
	read  func(*Peer) (string, error)
}

// startOverwrites overwrites an object, a pin and a name through the stores in turn. Before each
// write, and after the end, the last acknowledged version must be readable.
func (s *upgradeStory) startOverwrites() (progress, end func()) {
	balancer := writer{peers: s.signed(func(r *http.Request) {
		r.Header.Set("Authorization", "Bearer "+s.token)
	})[:len(s.stores)]}
	var all []*clients
	var checks []func(*Peer)
	for name, o := range map[string]overwrittenContent{"object": s.overwrittenObject(),
		"pin": updatedPin(), "name": republishedName()} {
		acked := "first " + name
		s.must(nil, o.write(s.stores[0], acked))
		check := func(p *Peer) error {
			got, err := o.read(p)
			if err == nil && got != acked {
				s.t.Errorf("the %s through %s is %q, want %q", name, p.Name, got, acked)
			}
			return err
		}
		client := newClients(s.t, 1)
		client.run(name, time.Second, func(n int) error {
			if err := balancer.send(n, check); err != nil {
				return err
			}
			text := fmt.Sprint(name, " ", n)
			err := balancer.send(n, func(p *Peer) error { return o.write(p, text) })
			if err == nil {
				acked = text
			}
			return err
		})
		all = append(all, client)
		checks = append(checks, func(p *Peer) { s.must(nil, check(p)) })
	}
	progress = func() {
		for _, client := range all {
			client.progress()
		}
	}
	return progress, func() {
		for _, client := range all {
			client.stop()
			client.expectNoFailures()
		}
		s.kept = append(s.kept, checks...)
	}
}

func (s *upgradeStory) overwrittenObject() overwrittenContent {
	ctx, name := s.t.Context(), new("overwritten")
	s.must(s3Client(s.stores[0].S3, s.key).CreateBucket(ctx, &s3.CreateBucketInput{Bucket: name}))
	once := func(o *s3.Options) {
		o.Retryer = aws.NopRetryer{}
		o.HTTPClient = &http.Client{Timeout: requestTimeout,
			Transport: &http.Transport{DisableKeepAlives: true}}
	}
	return overwrittenContent{
		write: func(p *Peer, text string) error {
			_, err := s3Client(p.S3, s.key).PutObject(ctx,
				&s3.PutObjectInput{Bucket: name, Key: name, Body: strings.NewReader(text)}, once)
			return asStatusError(err)
		},
		read: func(p *Peer) (string, error) {
			object, err := s3Client(p.S3, s.key).GetObject(ctx,
				&s3.GetObjectInput{Bucket: name, Key: name}, once)
			if err != nil {
				return "", asStatusError(err)
			}
			defer object.Body.Close()
			text, err := io.ReadAll(object.Body)
			return string(text), err
		},
	}
}

// asStatusError converts an error response of the S3 API. Other errors stay as they are.
func asStatusError(err error) error {
	if r, ok := errors.AsType[*awshttp.ResponseError](err); ok && r.HTTPStatusCode() != 0 {
		return &StatusError{r.HTTPStatusCode(), err.Error()}
	}
	return err
}

func updatedPin() overwrittenContent {
	var current string
	return overwrittenContent{
		write: func(p *Peer, text string) error {
			next, err := p.Add([]byte(text), fmt.Sprint("pin=", current == ""))
			if err == nil && current != "" {
				_, err = p.RPC("pin/update", current, next)
			}
			if err == nil {
				current = next
			}
			return err
		},
		read: func(p *Peer) (string, error) {
			if _, err := p.Allocation(current); err != nil {
				return "", err
			}
			return p.RPC("cat", current)
		},
	}
}

func republishedName() overwrittenContent {
	return overwrittenContent{
		write: func(p *Peer, text string) error {
			cid, err := p.Add([]byte(text), "pin=false")
			if err == nil {
				_, err = p.post("/names/republished", `{"keep": 1, "cid": "`+cid+`"}`)
			}
			return err
		},
		read: func(p *Peer) (string, error) { return p.RPC("cat", "/ipns/republished") },
	}
}
